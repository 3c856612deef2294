/* compare_and_set: appends a word to a value by compare-and-set, safely under concurrent
 * writers. */
#include <quoit.h>
#include <stdio.h>
#include <string.h>

static int append(struct quoit *q, const struct quoit_options *bucket, const char *word)
{
    struct quoit_result result;
    char text[1000];
    int r = quoit_get(q, "log", 3, bucket, &result);
    bool found = r == 0;

    while (r >= 0) {
        struct quoit_update update = {.size = sizeof(update), .value = text};

        snprintf(text, sizeof(text), "%.*s%s;", (int)result.value_len,
                 result.value_len ? (const char *)result.value : "", word);
        update.value_len = strlen(text);
        update.condition = found ? QUOIT_IF_VERSION : QUOIT_IF_ABSENT;
        update.if_version = result.version;
        r = quoit_update(q, "log", 3, &update, bucket, &result);
        if (r != QUOIT_CONFLICT)
            break;
        found = quoit_existed(q) == QUOIT_EXISTED_YES; /* the result has the present value */
    }
    if (r < 0) /* after -QUOIT_ERR_UNKNOWN_OUTCOME the word may be there; otherwise it is not */
        fprintf(stderr, "%s\n", result.text);
    return r;
}

int main(int argc, char **argv) /* compare_and_set ENDPOINTS BUCKET WORD */
{
    struct quoit_options bucket = {0};
    struct quoit_config config;
    struct quoit *q = NULL;
    int r;

    if (argc != 4)
        return 2;
    quoit_config_init(&config);
    config.endpoints = argv[1];
    r = quoit_new(&config, &q);
    if (r == 0)
        r = quoit_bucket_id(q, argv[2], &bucket.bucket, NULL, NULL);
    if (r < 0)
        fprintf(stderr, "%s\n", quoit_error_text(r));
    else
        r = append(q, &bucket, argv[3]);
    quoit_free(q);
    return r < 0;
}
