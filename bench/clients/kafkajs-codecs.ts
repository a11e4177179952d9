/** Gives kafkajs, which has only gzip, the other codecs as native packages that work in Node's thread pool. */
import type { Codec } from "./codec-load.js"

export const kafkajsCodecPackages = ["snappy", "lz4-napi", "@mongodb-js/zstd"] as const

/** Returns the number of each codec in kafkajs. */
export function addKafkajsCodecs(installed: NodeJS.Require): Record<Codec, number> {
  const { CompressionCodecs: codecs, CompressionTypes: types } = installed("kafkajs")
  const add = (type: number, name: string, compress: string, decompress: string): number => {
    codecs[type] = () => ({
      compress: ({ buffer }: { buffer: Buffer }) => installed(name)[compress](buffer),
      decompress: (buffer: Buffer) => installed(name)[decompress](buffer),
    })
    return type
  }
  return {
    gzip: types.GZIP,
    snappy: add(types.Snappy, "snappy", "compress", "uncompress"),
    lz4: add(types.LZ4, "lz4-napi", "compressFrame", "decompressFrame"),
    zstd: add(types.ZSTD, "@mongodb-js/zstd", "compress", "decompress"),
  }
}
