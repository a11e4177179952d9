/** Reads a file from the disk itself, so that the page cache neither hides damage nor loses what readers need. */
import { type Env, type File, mediumBlockBytes, mediumReadBytesMax } from "../../../core/env/env.js"

/** Where the platform cannot do this, it reads through the page cache. */
export const mediumFile = ({ disk, buffers }: Env, path: string, cached: File): Pick<File, "read"> => ({
  async read(target, offset, length, position) {
    // New memory for each read would cause full garbage collections.
    const spare = buffers.take(mediumReadBytesMax)
    try {
      let count = 0
      while (count < length) {
        const skipped = (position + count) % mediumBlockBytes
        const blocks = Math.ceil((skipped + length - count) / mediumBlockBytes)
        const wanted = Math.min(mediumReadBytesMax, blocks * mediumBlockBytes)
        const bytes = await disk.readMedium(path, position + count - skipped, wanted, spare)
        if (bytes === undefined) return await cached.read(target, offset, length, position)
        const part = bytes.subarray(skipped, skipped + length - count)
        target.set(part, offset + count)
        count += part.length
        if (bytes.length < wanted) break
      }
      return count
    } finally {
      buffers.give(spare)
    }
  },
})
