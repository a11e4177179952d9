// Exports the block functions of liblz4, and the checksum of its frames.
#include "codec.h"
#include <lz4.h>
#define XXH_STATIC_LINKING_ONLY
#include <xxhash.h>

int codec_compress(char *to, int room, const char *from, int length, int level) {
  return LZ4_compress_default(from, to, length, room);
}

int codec_decompress(char *to, int room, const char *from, int length) {
  return LZ4_decompress_safe(from, to, length, room);
}

EXPORT("checksum") unsigned codec_checksum(const char *from, int length) { return XXH32(from, length, 0); }

static XXH32_state_t content;

EXPORT("openChecksum") void codec_open_checksum(void) { XXH32_reset(&content, 0); }

// Returns the checksum of all bytes since `codec_open_checksum`.
EXPORT("addToChecksum") unsigned codec_add_to_checksum(const char *from, int length) {
  XXH32_update(&content, from, length);
  return XXH32_digest(&content);
}
