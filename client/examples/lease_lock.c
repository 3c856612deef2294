/* lease_lock: waits up to a minute for a lock, and works while a thread of the library renews
 * it. */
#include <inttypes.h>
#include <quoit.h>
#include <stdio.h>

int main(int argc, char **argv) /* lease_lock ENDPOINTS BUCKET */
{
    struct quoit_lease_state state = {.size = sizeof(state)};
    struct quoit_options bucket = {0};
    struct quoit_lease *lease = NULL;
    struct quoit_config config;
    struct quoit *q = NULL;
    int r;

    if (argc != 3)
        return 2;
    quoit_config_init(&config);
    config.endpoints = argv[1];
    if ((r = quoit_new(&config, &q)) == 0 &&
        (r = quoit_bucket_id(q, argv[2], &bucket.bucket, NULL, NULL)) == 0 &&
        (r = quoit_lease_new(q, "nightly", 7, 15000, &bucket, &lease)) == 0) {
        if ((r = quoit_lease_take(lease, 60000, NULL, NULL, NULL)) == 0)
            r = quoit_lease_keep(lease); /* the thread has q now: work with another handle */
        quoit_lease_state(lease, &state);
        for (int step = 1; r == 0 && step <= 2 && quoit_lease_is_held(lease); step++)
            printf("step %d with token %" PRIu64 "\n", step, state.version.hlc);
        quoit_lease_release(lease, NULL); /* also if it was not taken */
        quoit_lease_state(lease, &state);
    }
    if (state.is_lost)
        fprintf(stderr, "the lock was lost: %s\n", state.why);
    else if (r != 0)
        fprintf(stderr, "%s\n", r == QUOIT_CONFLICT ? "the lock is held" : quoit_error_text(r));
    quoit_lease_free(lease);
    quoit_free(q);
    return r != 0 || state.is_lost;
}
