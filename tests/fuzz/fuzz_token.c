/* Page tokens, which programs take from their users. The input is read as a text, and as the bytes
 * of a token that gets a right checksum here. What is accepted has spans that a walk can rely on,
 * and is written back as a token that says the same.
 */
#include "client/library/page_token.h"
#include "tests/fuzz/fuzz_check.h"

static void check_span(const struct page_token *token, size_t i)
{
    const struct span *span = &token->spans.list[i];
    const struct position *at = &span->position;

    FUZZ_CHECK(span->first <= span->last && span->last < token->n_partitions);
    FUZZ_CHECK(i == 0 || token->spans.list[i - 1].last < span->first);
    FUZZ_CHECK(at->key_len <= at->len);
    FUZZ_CHECK(at->len <= (at->key_len ? LIMIT_KEY_BYTES : LIMIT_CURSOR_BYTES));
}

static void check_text(const char *text)
{
    struct page_token token, again;
    struct buf written = {0};

    if (page_token_read(text, &token) < 0)
        return;
    FUZZ_CHECK((token.n_partitions > 0) == (token.spans.n > 0));
    FUZZ_CHECK(page_token_write(&token, &written) == 0);
    FUZZ_CHECK(page_token_read((const char *)written.data, &again) == 0);
    FUZZ_CHECK(again.spans.n == token.spans.n);
    FUZZ_CHECK(spans_n_partitions(&again.spans) == spans_n_partitions(&token.spans));
    for (size_t i = 0; i < token.spans.n; i++)
        check_span(&token, i);
    spans_deinit(&token.spans);
    spans_deinit(&again.spans);
    buf_deinit(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf bytes = {0}, text = {0};

    FUZZ_CHECK(buf_append(&bytes, data, size) == 0 && buf_append(&bytes, "", 1) == 0);
    check_text((const char *)bytes.data);
    bytes.len = size;
    FUZZ_CHECK(page_token_seal(&bytes, &text) == 0);
    check_text((const char *)text.data);
    buf_deinit(&bytes);
    buf_deinit(&text);
    return 0;
}
