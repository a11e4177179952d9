// Exports the block functions of liblz4, and the checksum of its frames.
#include "codec.h"
#include <lz4.h>
#include <xxhash.h>

int codec_compress(char *to, int room, const char *from, int length, int level) {
  return LZ4_compress_default(from, to, length, room);
}

int codec_decompress(char *to, int room, const char *from, int length) {
  return LZ4_decompress_safe(from, to, length, room);
}

EXPORT("checksum") unsigned codec_checksum(const char *from, int length) { return XXH32(from, length, 0); }
