/* fuzz_http: the gateway's decoding of URLs, headers and JSON bodies.
 *
 * The input is four lines: a method, a URL, a text that serves as every header, and a body. The
 * whole input must also survive as a key.
 */
#include "client/command/gateway/headers.h"
#include "client/command/gateway/operation.h"
#include "tests/fuzz/fuzz_check.h"

static const struct gateway_config config = {
    .token = "token", .origins = "https://a", .hosts = "a,b", .needs_login = true, .proxies.n = 1};
static const char *header;
static struct buf allocations; /* separate ones, so that ASan sees their ends */

void *exchange_alloc(struct exchange *x, size_t len)
{
    void *bytes = calloc(1, len);

    FUZZ_CHECK(bytes && buf_append(&allocations, &bytes, sizeof(bytes)) == 0);
    return bytes;
}

bool exchange_charge(struct exchange *x, size_t len)
{
    return true;
}

const char *exchange_header(const struct exchange *x, const char *name)
{
    return *header ? header : NULL;
}

bool exchange_has_type(const struct exchange *x, const char *type)
{
    return headers_has_type(*header ? header : "application/json", type);
}

void exchange_add_header(struct exchange *x, const char *name, const char *value)
{
}

void exchange_reply(struct exchange *x, unsigned status, const char *type, struct slice body)
{
    FUZZ_CHECK(status >= 400 && text_is_utf8(body));
}

static char *take_line(struct slice *rest)
{
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    size_t len = end ? (size_t)(end - rest->data) : rest->len;
    char *line = memcpy(exchange_alloc(NULL, len + 1), rest->data, len);

    *rest = slice_from(*rest, len + (end != NULL));
    return line;
}

static void check_key(struct slice key)
{
    char *url = exchange_alloc(NULL, 32 + 3 * key.len), *at = stpcpy(url, "/v1/buckets/b/keys/");
    const char *why = NULL;
    struct target t;

    for (size_t i = 0; i < key.len; i++) {
        if (key.data[i] <= ' ' || strchr("/%?#", key.data[i]))
            at += snprintf(at, 4, "%%%02x", key.data[i]);
        else
            *at++ = (char)key.data[i];
    }
    FUZZ_CHECK(target_parse("PUT", url, &t, &why) == 0);
    FUZZ_CHECK(t.route == ROUTE_put && slice_equal(t.key, key));
}

static void check_headers(void)
{
    struct credentials c;
    uint64_t len;

    if (!headers_credentials(&config, header, &c))
        FUZZ_CHECK(*c.user ? *c.password != '\0' : strstr(header, config.token) != NULL);
    FUZZ_CHECK(headers_allow_origin(&config, header, NULL) == !strcasecmp(header, config.origins));
    (void)headers_body_length(header, NULL, &len);
    (void)headers_allow_host(&config, header);
    (void)headers_caller(&config, in6addr_loopback, header);
}

static void check_arguments(struct exchange *x)
{
    static const enum quoit_update_kind kinds[] = {
        [ROUTE_get] = QUOIT_UPDATE_GET,       [ROUTE_put] = QUOIT_UPDATE_PUT,
        [ROUTE_delete] = QUOIT_UPDATE_DEL,    [ROUTE_patch] = QUOIT_UPDATE_PATCH,
        [ROUTE_increment] = QUOIT_UPDATE_ADD, [ROUTE_expire] = QUOIT_UPDATE_EXPIRE};
    struct problem problem = {0};
    struct operation op = {0};
    struct args query;
    size_t n;

    args_of_query(&query, x, &problem);
    (void)args_options(&query);
    if (x->target.route <= ROUTE_expire)
        operation_of_request(&op, kinds[x->target.route], &query);
    else
        (void)operations_of_request(&query, x->target.route == ROUTE_transaction, &n);
    if (!args_end(&query))
        problem_send(x, &problem);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = slice_of(data, size);
    struct exchange x = {.config = &config};
    const char *method = take_line(&rest), *why = NULL;
    char *url = take_line(&rest);

    header = take_line(&rest);
    x.body = slice_of(memcpy(exchange_alloc(&x, rest.len + 1), rest.data, rest.len), rest.len);
    check_key(slice_of(data, size));
    check_headers();
    if (target_parse(method, url, &x.target, &why) == 0)
        check_arguments(&x);
    for (size_t i = 0; i < allocations.len / sizeof(void *); i++)
        free(((void **)allocations.data)[i]);
    allocations.len = 0;
    return 0;
}
