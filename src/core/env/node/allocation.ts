/** Implements `Disk.allocate`: with fallocate(2) where that holds blocks, and otherwise by writing. */
import { randomFill } from "node:crypto"
import * as fs from "node:fs"
import { call, NodeFile } from "./file.js"
import type { Native } from "./native.js"

const chunkBytes = 1024 * 1024
/** The unit of `Stats.blocks`. */
const blockBytes = 512

export async function allocate(path: string, bytes: number, native: Native | undefined): Promise<void> {
  const { O_RDWR, O_CREAT } = fs.constants
  const fd = await call<number>("open", path, (done) => fs.open(path, O_RDWR | O_CREAT, 0o644, done))
  const file = new NodeFile(path, fd)
  const stat = (): Promise<fs.Stats> => call("stat", path, (done) => fs.fstat(fd, done))
  try {
    const before = await stat()
    if (bytes < before.size) await file.truncate(bytes)
    else {
      await native?.fallocate(fd, bytes)
      // ZFS reports success and holds nothing. After a failure, the write reports the reason.
      const { size, blocks } = await stat()
      await writeNoise(file, Math.min(size, blocks * blockBytes), bytes)
    }
    // Some file systems count blocks as taken or as free only after this.
    await file.sync()
  } finally {
    await file.close()
  }
}

/** A file system that compresses would not store zeros. */
async function writeNoise(file: NodeFile, from: number, to: number): Promise<void> {
  if (from >= to) return
  const noise = Buffer.allocUnsafe(chunkBytes)
  for (let at = from; at < to; at += chunkBytes) {
    await call<Buffer>("write", file.path, (done) => randomFill(noise, done))
    await file.write([noise.subarray(0, to - at)], at)
  }
}
