/* Lua scripts. The first byte chooses the RESP version. A script gives exactly one reply, and a
 * second run, at other addresses, gives the same reply for the same work.
 *
 * The Lua library is not instrumented, so only quoit's code guides the search.
 */
#include "server/core/redis/interpreter.h"
#include "tests/fuzz/fuzz_check.h"

/* Each block costs more than 30 units of work. */
static void *blocks[INTERPRETER_WORK_MAX / 30];
static size_t n_blocks;

void *__wrap_arena_alloc(struct arena *a, size_t len);

/* An overflow from one block of an arena into the next would be invisible to ASan. */
void *__wrap_arena_alloc(struct arena *a, size_t len)
{
    a->used += len;
    return blocks[n_blocks++] = malloc(len);
}

/* The length of the command's name chooses the type of the reply. */
static void call(void *context, const struct slice *args, size_t n_args, struct resp *out)
{
    switch (args[0].len) {
    case 0:
        resp_error(out, "ERR no");
        break;
    case 1:
        resp_null(out);
        break;
    case 2:
        resp_map(out, 1);
        resp_bulk(out, args[n_args - 1]);
        resp_integer(out, INT64_MIN);
        break;
    case 3:
        resp_status(out, "OK");
        break;
    default:
        (args[0].len == 4 ? resp_array : resp_set)(out, n_args);
        for (size_t i = 0; i < n_args; i++)
            resp_bulk(out, args[i]);
    }
}

/* Most runs get a fiftieth of the work, or endless scripts would take all of the time. */
static uint64_t run(uint8_t choice, struct slice body, struct buf *reply)
{
    const struct slice words[] = {slice_str("k"), slice_str("1"), slice_str("60"), body};
    uint64_t work = choice == 'w' ? 0 : INTERPRETER_WORK_MAX - INTERPRETER_WORK_MAX / 50;
    const struct interpreter_input in = {body, words, 1, 4, choice, &work, call};
    struct resp out = {reply, choice % 2 ? 3 : 2};
    bool has_ended = interpreter_run(&in, &out);

    FUZZ_CHECK(!out.error && reply->len > 0 && resp_reply_bytes(buf_slice(reply)) == reply->len);
    FUZZ_CHECK(has_ended ? work <= INTERPRETER_WORK_MAX : reply->data[0] == '-');
    while (n_blocks > 0)
        free(blocks[--n_blocks]);
    return work;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf first = {0}, second = {0};

    if (size == 0)
        return 0;
    struct slice body = slice_of(data + 1, size - 1);

    FUZZ_CHECK(run(data[0], body, &first) == run(data[0], body, &second));
    FUZZ_CHECK(slice_equal(buf_slice(&first), buf_slice(&second)));
    buf_deinit(&first);
    buf_deinit(&second);
    return 0;
}
