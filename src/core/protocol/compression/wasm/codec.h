// Declares the functions that the WebAssembly module of a codec exports. `wasm-codec.ts` calls and describes them.
#include <stddef.h>

#define EXPORT(name) __attribute__((export_name(name)))

EXPORT("compress") int codec_compress(char *to, int room, const char *from, int length, int level);
EXPORT("decompress") int codec_decompress(char *to, int room, const char *from, int length);
