// Exports the gzip compressor of libdeflate. Its decompressor is left out, because it accepts codes that zlib refuses.
#include "codec.h"
#include <libdeflate.h>

static struct libdeflate_compressor *compressor;
static int compressor_level;

int codec_compress(char *to, int room, const char *from, int length, int level) {
  if (!compressor || level != compressor_level) {
    libdeflate_free_compressor(compressor);
    compressor = libdeflate_alloc_compressor(level);
    compressor_level = level;
  }
  return compressor ? libdeflate_gzip_compress(compressor, from, length, to, room) : -1;
}
