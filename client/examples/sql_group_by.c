/* sql_group_by: runs a SQL query that counts the people above an age in each city. */
#include <quoit.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv) /* sql_group_by ENDPOINTS AGE */
{
    const char *sql = "SELECT city, count(*) FROM people WHERE age > ? GROUP BY city ORDER BY city";
    struct quoit_value age = {.kind = QUOIT_VALUE_INTEGER};
    struct quoit_select_how how = {.size = sizeof(how), .parameters = &age, .n_parameters = 1};
    struct quoit_mistake mistake = {.size = sizeof(mistake)};
    struct quoit_select *select = NULL;
    const struct quoit_value *row;
    struct quoit_config config;
    struct quoit_result result = {0};
    struct quoit *q;
    int r;

    if (argc < 3)
        return 2;
    quoit_config_init(&config);
    config.endpoints = argv[1];
    age.integer = atoi(argv[2]);
    if (quoit_new(&config, &q) < 0)
        return 1;
    r = quoit_select_open(q, sql, &how, NULL, &select, &mistake);
    while (r == 0 && (r = quoit_select_next(select, -1, &row, &result)) == 0)
        printf("%.*s: %lld\n", (int)row[0].text_len, row[0].text, (long long)row[1].integer);
    if (r < 0)
        fprintf(stderr, "%s\n", select ? result.text : mistake.text);
    quoit_select_close(select);
    quoit_free(q);
    return r < 0;
}
