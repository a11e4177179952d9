/**
 * Loads rarely needed packages synchronously on first use, because decisions cannot wait and most programs need none of
 * them.
 *
 * This is a CommonJS module because Node, Jest and all bundlers support `require` with a literal name there. None of
 * these packages imports modules of Node, which would be missing in a bundle of ES modules.
 */
export = {
  /**
   * The WebAssembly modules of the codecs, compressed with Brotli and encoded in base64, because bundlers include code
   * but no other files. Written by `scripts/prepare.mjs`.
   */
  wasmGzip: (): string => require("./wasm-gzip.cjs"),
  wasmLz4: (): string => require("./wasm-lz4.cjs"),
  wasmSnappy: (): string => require("./wasm-snappy.cjs"),
  wasmZstd: (): string => require("./wasm-zstd.cjs"),
}
