/* reverse_scan: prints the last two records of a key, and a page token for the earlier ones. */
#include <quoit.h>
#include <stdio.h>
#include <string.h>

int main(int argc, char **argv) /* reverse_scan ENDPOINTS KEY [TOKEN] */
{
    struct quoit_query query = {.size = sizeof(query), .reverse = true, .limit = 2};
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_config config;
    struct quoit_record record;
    struct quoit_iter *it = NULL;
    struct quoit *q = NULL;
    int r;

    if (argc < 3)
        return 2;
    quoit_config_init(&config);
    config.endpoints = argv[1];
    query.key = argv[2];
    query.key_len = strlen(argv[2]);
    query.page = argv[3]; /* NULL: from the start */
    r = quoit_new(&config, &q);
    if (r == 0)
        r = quoit_iter_new(q, &query, NULL, &it);
    while (r == 0 && (r = quoit_iter_next(it, &record)) == 0)
        printf("%.*s\n", (int)record.value_len, (const char *)record.value);
    if (it && quoit_iter_progress(it, &progress) == 0 && progress.page)
        printf("more: %s\n", progress.page);
    if (r < 0)
        fprintf(stderr, "%s\n", progress.n_gaps ? progress.text : quoit_error_text(r));
    quoit_iter_free(it);
    quoit_free(q);
    return r < 0;
}
