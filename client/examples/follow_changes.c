/* follow_changes: prints the changes since a resume token, or all records, and then the next resume
 * token. */
#include <quoit.h>
#include <stdio.h>

int main(int argc, char **argv) /* follow_changes ENDPOINTS BUCKET [TOKEN] */
{
    struct quoit_watch_how how = {.size = sizeof(how), .initial = true, .once = true};
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_options options = {0};
    struct quoit_watch *watch = NULL;
    struct quoit_config config;
    struct quoit_result result;
    const char *token;
    struct quoit *q;
    int r;

    quoit_config_init(&config);
    config.endpoints = argv[1];
    if (argc < 3 || quoit_new(&config, &q) < 0)
        return 2;
    how.token = argv[3]; /* NULL: all records */
    r = quoit_bucket_id(q, argv[2], &options.bucket, NULL, &result);
    if (r == 0)
        r = quoit_watch_open(q, NULL, &how, &options, &watch, &result);
    while (r == 0 && (r = quoit_watch_next(watch, -1, &event, &result)) == 0) {
        if (event.kind == QUOIT_EVENT_DROP)
            puts("forget the keys for which quoit_event_drops is true");
        else
            printf("%s %.*s\n", event.kind == QUOIT_EVENT_PUT ? "put" : "del",
                   (int)event.record.key_len, (const char *)event.record.key);
    }
    if (r < 0)
        fprintf(stderr, "%s\n", result.text);
    if (watch && (token = quoit_watch_token(watch)))
        printf("next: %s\n", token);
    quoit_watch_close(watch);
    quoit_free(q);
    return r < 0;
}
