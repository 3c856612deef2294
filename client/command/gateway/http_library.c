/* http_library: see http_library.h. */
#include "client/command/gateway/http_library.h"

#include <dlfcn.h>
#include <string.h>

#define HTTP_SYMBOL(name) {"MHD_" #name, &mhd.name},
#define HTTPS_SYMBOL(name) {"gnutls_" #name, &gnutls.name},

struct http_functions mhd;
struct https_functions gnutls;

static const struct {
    const char *name;
    void *member;
} symbols[] = {HTTP_FUNCTIONS(HTTP_SYMBOL) HTTPS_FUNCTIONS(HTTPS_SYMBOL)};

const char *http_library_load(void)
{
    void *library = dlopen("libmicrohttpd.so.12", RTLD_NOW | RTLD_LOCAL);

    for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
        void *function = library ? dlsym(library, symbols[i].name) : NULL;

        if (!function)
            return dlerror();
        memcpy(symbols[i].member, &(void *){function}, sizeof(function));
    }
    return NULL;
}
