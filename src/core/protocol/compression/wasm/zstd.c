// Exports the functions of libzstd for whole frames and for streams. Its error codes are negative as an `int`.
#include "codec.h"
#include <zstd.h>

// Java's consumer reads this much at a time. libzstd ignores the window of a frame that fits into one read.
#define READ_BYTES 16384

static ZSTD_CCtx *compressor;
static ZSTD_DCtx *decompressor;
static ZSTD_DCtx *stream;
static ZSTD_inBuffer stream_input;
static int is_inside_frame;

int codec_compress(char *to, int room, const char *from, int length, int level) {
  if (!compressor) compressor = ZSTD_createCCtx();
  return compressor ? ZSTD_compressCCtx(compressor, to, room, from, length, level) : -1;
}

int codec_decompress(char *to, int room, const char *from, int length) {
  if (!decompressor) decompressor = ZSTD_createDCtx();
  return decompressor ? ZSTD_decompressDCtx(decompressor, to, room, from, length) : -1;
}

// Each stream gets a new context. A used one can have a larger window, and would accept more than a consumer does.
EXPORT("openStream") void codec_open_stream(const char *from, int length) {
  ZSTD_freeDCtx(stream);
  stream = ZSTD_createDCtx();
  stream_input = (ZSTD_inBuffer){from, length, 0};
  is_inside_frame = 0;
}

EXPORT("readStream") int codec_read_stream(char *to, int room) {
  if (!stream) return -1;
  ZSTD_outBuffer output = {to, room, 0};
  while (output.pos < room && (is_inside_frame || stream_input.pos < stream_input.size)) {
    size_t read = stream_input.pos, written = output.pos;
    output.size = room - written < READ_BYTES ? room : written + READ_BYTES;
    size_t result = ZSTD_decompressStream(stream, &output, &stream_input);
    if (ZSTD_isError(result) || (read == stream_input.pos && written == output.pos)) return -1;
    is_inside_frame = result != 0;
  }
  return output.pos;
}
