/* fuzz_resp: the reader of Redis requests on any bytes. The first byte of the input is the size of
 * the pieces in which the others arrive.
 *
 * A reader that gets pieces, and one that drops what it has at every step, must find the same end
 * or flaw as one that gets everything. The words lie inside the request, and those of an array
 * give its bytes again. Each call gets a copy of exactly its bytes, so ASan sees any over-read.
 */
#include "proto/base/number.h"
#include "server/core/redis/request_parser.h"
#include "server/core/redis/resp_writer.h"
#include "tests/fuzz/fuzz_check.h"

/* The length of the first request; 0: it is incomplete. */
static size_t find_end(struct request_reader *r, struct slice in, size_t step, bool drops)
{
    size_t begin = 0, len;

    for (size_t arrived = 0; arrived < in.len;) {
        arrived = min_u64(arrived + step, in.len);
        if (arrived <= begin)
            continue;
        struct blob *copy = blob_copy(slice_of(in.data + begin, arrived - begin));
        FUZZ_CHECK(copy);
        bool is_whole = request_find_end(r, blob_slice(copy), &len);
        FUZZ_CHECK(is_whole ? len > 0 && len <= copy->len : len >= copy->len);
        blob_unref(copy);
        if (is_whole)
            return begin + len;
        if (drops && in.data[0] == '*') {
            request_drop(r, len);
            begin += len;
        }
    }
    return 0;
}

static void check_words(struct request_reader *r, struct slice request)
{
    struct slice *words = calloc(max_u64(r->n_words, 1), sizeof(*words));
    struct blob *copy = blob_copy(request);
    struct buf again = {0};
    struct resp out = {.buf = &again, .version = 2};

    FUZZ_CHECK(words && copy && r->n_words <= request.len);
    size_t n = request_split(r, copy->data, copy->len, words);
    FUZZ_CHECK(n <= r->n_words);
    resp_array(&out, n);
    for (size_t i = 0; i < n; i++) {
        FUZZ_CHECK(words[i].data >= copy->data &&
                   words[i].data + words[i].len <= copy->data + copy->len);
        resp_bulk(&out, words[i]);
    }
    FUZZ_CHECK(n == 0 || request.data[0] != '*' || slice_equal(buf_slice(&again), request));
    buf_deinit(&again);
    blob_unref(copy);
    free(words);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    for (struct slice in = slice_of(data + 1, size - 1); in.len > 0;) {
        struct request_reader whole = {0}, pieces = {0}, dropping = {0};
        size_t len = find_end(&whole, in, in.len, false);

        FUZZ_CHECK(find_end(&pieces, in, data[0] + 1u, false) == len && pieces.flaw == whole.flaw);
        FUZZ_CHECK(find_end(&dropping, in, data[0] + 1u, true) == len &&
                   dropping.flaw == whole.flaw);
        if (len == 0 || whole.flaw)
            break;
        check_words(&pieces, slice_of(in.data, len));
        in = slice_from(in, len);
    }
    return 0;
}
