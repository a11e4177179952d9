/**
 * Writes the pages of a memory store to a file, and reads them.
 *
 * The file consists of frames: length and CRC-32C of the content (4 bytes each, little-endian), and the content. The
 * first frame is the header in JSON. The others contain pages. The file gets its name after it was synced.
 */
import { crc32c } from "../../core/base/crc32c.js"
import { type Disk, DiskError, type File } from "../../core/env/env.js"
import type { Checkpoint, StoreFiles } from "./kept-store.js"
import { Page, pageBytes } from "./page.js"

/** Of all files of a store. Increase it also when a kind of store changes the layout of its entries. */
export const formatVersion = 1
/** The event loop runs between two frames. */
const frameBytes = 1 << 20

/** The content of a file cannot be used. The changelog replaces it. */
export class UnusableFile extends Error {}

export const headerText = ({ identity, shape }: StoreFiles, checkpoint: Checkpoint, pages?: number): string =>
  JSON.stringify({ formatVersion, identity, shape, checkpoint, pages })

export function parseHeader({ identity, shape }: StoreFiles, text: string): { checkpoint: Checkpoint; pages: number } {
  let header:
    | { formatVersion: unknown; identity: unknown; shape: unknown; checkpoint: Checkpoint; pages: number }
    | undefined
  try {
    header = JSON.parse(text)
  } catch {
    throw new UnusableFile("its header is damaged")
  }
  if (header?.formatVersion !== formatVersion)
    throw new UnusableFile(`it has the format version ${header?.formatVersion}, not ${formatVersion}`)
  if (header.identity !== identity) throw new UnusableFile(`it belongs to "${header.identity}", not to "${identity}"`)
  if ((header.shape ?? shape) !== shape) throw new UnusableFile(`it has "${header.shape}", not "${shape}"`)
  return header
}

export async function removeFile(disk: Disk, folder: string, path: string): Promise<void> {
  if ((await disk.stat(path)) === undefined) return
  await disk.unlink(path)
  await disk.syncDirectory(folder)
}

/** `pages`: the result of `freeze`. They are released and removed from the list. Errors: DiskError. */
export async function writeSnapshot(
  disk: Disk,
  files: StoreFiles,
  extension: string,
  pages: Page[],
  checkpoint: Checkpoint,
): Promise<void> {
  const path = files.path + extension
  const temporary = `${path}.tmp`
  pages.reverse()
  try {
    await disk.makeDirectory(files.folder)
    await removeFile(disk, files.folder, temporary)
    const file = await disk.open(temporary, { create: true, exclusive: true })
    try {
      let position = await writeFrame(file, 0, Buffer.from(headerText(files, checkpoint, pages.length)))
      let frame = Buffer.alloc(0)
      while (pages.length > 0) {
        const neededBytes = Math.max(Math.min(frameBytes, pages.length * pageBytes), 4 + pages.at(-1)!.usedBytes)
        if (frame.length < neededBytes) frame = Buffer.allocUnsafeSlow(neededBytes)
        let end = 0
        while (pages.length > 0 && end + 4 + pages.at(-1)!.usedBytes <= frame.length) {
          const page = pages.pop()!
          end = page.encode(frame, end)
          page.readers--
        }
        position = await writeFrame(file, position, frame.subarray(0, end))
      }
      await file.sync()
    } finally {
      await file.close()
    }
    await disk.rename(temporary, path)
    await disk.syncDirectory(files.folder)
  } catch (error) {
    for (const page of pages.splice(0)) page.readers--
    await disk.unlink(temporary).catch(() => {})
    throw error
  }
}

async function writeFrame(file: File, position: number, content: Buffer): Promise<number> {
  const head = Buffer.alloc(8)
  head.writeUInt32LE(content.length, 0)
  head.writeUInt32LE(crc32c(content), 4)
  await file.write([head, content], position)
  return position + head.length + content.length
}

/** Calls `add` with each page, in order. Undefined: there is no file. Errors: UnusableFile, DiskError. */
export async function readSnapshot(
  disk: Disk,
  files: StoreFiles,
  extension: string,
  add: (page: Page) => void,
): Promise<Checkpoint | undefined> {
  const file = await disk.open(files.path + extension, { readOnly: true }).catch((error: unknown) => {
    if (error instanceof DiskError && error.code === "ENOENT") return undefined
    throw error
  })
  if (file === undefined) return undefined
  try {
    const size = await file.size()
    const head = Buffer.alloc(8)
    let memory = head
    let position = 0
    const nextFrame = async (): Promise<Buffer> => {
      const headBytes = await file.read(head, 0, 8, position)
      const length = head.readUInt32LE(0)
      if (headBytes < 8 || length === 0 || position + 8 + length > size)
        throw new UnusableFile(`it is damaged or incomplete at byte ${position}`)
      if (memory === head || memory.length < length) memory = Buffer.allocUnsafeSlow(length + 4096)
      await file.read(memory, 0, length, position + 8)
      if (crc32c(memory, 0, length) !== head.readUInt32LE(4))
        throw new UnusableFile(`the checksum at byte ${position} does not match`)
      position += 8 + length
      return memory.subarray(0, length)
    }
    const header = parseHeader(files, (await nextFrame()).toString())
    for (let pages = 0; pages < header.pages;) {
      const frame = await nextFrame()
      for (let at = 0; at < frame.length; pages++) {
        const page = Page.decode(frame, at)
        at += 4 + page.usedBytes
        add(page)
      }
    }
    return header.checkpoint
  } finally {
    await file.close()
  }
}
