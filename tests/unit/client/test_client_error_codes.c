/* What programs show of a code: each that quoit.h lists has a name and a sentence. The header is
 * read as text, so that a new code is looked at as well. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/api/quoit.h"
#include "proto/base/err.h"

/* "internal error: please report it" is also what unknown codes get. */
static void assert_own_text(int code)
{
    const char *text = quoit_error_text(code);

    assert_true(strlen(text) >= 2);
    if (code != -QUOIT_ERR_INTERNAL)
        assert_string_not_equal(text, quoit_error_text(-QUOIT_ERR_INTERNAL));
}

static void every_code_of_the_header_has_its_name_and_sentence(void **state)
{
    static const int numbers[] = {
#define NUMBER(name, number, retry, text) number,
        ERR_TABLE(NUMBER)
#undef NUMBER
    };
    char path[4096], line[256], name[64];
    size_t n = 0;
    int number;

    snprintf(path, sizeof(path), "%s/proto/api/quoit_api/codes.h", getenv("QUOIT_SOURCE"));
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    while (fgets(line, sizeof(line), f)) {
        if (sscanf(line, " QUOIT_ERR_%63[A-Z_] = %d", name, &number) != 2)
            continue;
        assert_string_equal(quoit_error_name(-number), name);
        assert_own_text(-number);
        n++;
    }
    fclose(f);
    assert_int_equal(n, ARRAY_LEN(numbers));
}

static void outcomes_that_are_no_errors_have_theirs(void **state)
{
    assert_string_equal(quoit_error_name(0), "OK");
    assert_string_equal(quoit_error_name(QUOIT_NOT_FOUND), "NOT_FOUND");
    assert_string_equal(quoit_error_name(QUOIT_END), "END");
    assert_string_equal(quoit_error_name(QUOIT_UNHEARD_REPLICAS), "UNHEARD_REPLICAS");
    assert_string_equal(quoit_error_name(QUOIT_CONFLICT), "CONFLICT");
    assert_own_text(QUOIT_CONFLICT);
    assert_own_text(QUOIT_END);
    assert_own_text(QUOIT_UNHEARD_REPLICAS);
    assert_own_text(0);
    assert_own_text(QUOIT_NOT_FOUND);
}

/* Programs also pass the numbers of the enum as they stand there. */
static void the_sign_matters_only_for_one(void **state)
{
    for (int code = 2; code <= QUOIT_ERR_TERM; code++)
        assert_string_equal(quoit_error_name(code), quoit_error_name(-code));
}

static void only_a_limit_has_a_time_to_wait(void **state)
{
    const char *text = "tenant \"; retry after 7 ms\" is at its limit; retry after 250 ms";

    assert_int_equal(quoit_retry_after_ms(-QUOIT_ERR_OVERLOADED, text), 250);
    assert_int_equal(quoit_retry_after_ms(-QUOIT_ERR_UNKNOWN_OUTCOME, text), 0);
    assert_int_equal(quoit_retry_after_ms(-QUOIT_ERR_OVERLOADED, err_text(ERR_OVERLOADED)), 0);
    assert_int_equal(quoit_retry_after_ms(-QUOIT_ERR_OVERLOADED, NULL), 0);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_of_the_header_has_its_name_and_sentence),
        cmocka_unit_test(outcomes_that_are_no_errors_have_theirs),
        cmocka_unit_test(the_sign_matters_only_for_one),
        cmocka_unit_test(only_a_limit_has_a_time_to_wait),
    };
    return cmocka_run_group_tests_name("client_error_codes", tests, NULL, NULL);
}
