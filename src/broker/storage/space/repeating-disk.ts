/**
 * Wraps a disk so that an operation that finds no space is repeated after the reserve has given some back.
 *
 * All files of a log directory are written through it. A sync is never repeated: its failure has lost data.
 */
import type { Disk, File } from "../../../core/env/env.js"

/** Runs an operation that may add `buffers` to the file or folder `path`. It can run several times. */
export type WithRoom = <T>(path: string, run: () => Promise<T>, buffers?: readonly Uint8Array[]) => Promise<T>

export const repeatingDisk = (disk: Disk, withRoom: WithRoom): Disk => ({
  isInMemory: disk.isInMemory === true,
  open: async (path, options) => new RepeatingFile(await withRoom(path, () => disk.open(path, options)), withRoom),
  makeDirectory: (path) => withRoom(path, () => disk.makeDirectory(path)),
  rename: (from, to) => withRoom(to, () => disk.rename(from, to)),
  // File systems that never overwrite blocks need space to delete.
  unlink: (path) => withRoom(path, () => disk.unlink(path)),
  removeDirectory: (path) => withRoom(path, () => disk.removeDirectory(path)),
  readFile: (path, maxBytes) => disk.readFile(path, maxBytes),
  list: (path) => disk.list(path),
  stat: (path) => disk.stat(path),
  syncDirectory: (path) => disk.syncDirectory(path),
  openFileSystem: (path) => disk.openFileSystem(path),
  readMedium: (path, position, length, spare) => disk.readMedium(path, position, length, spare),
  lock: (path) => disk.lock(path),
  freeBytes: (path) => disk.freeBytes(path),
  ...(disk.openToShrink && { openToShrink: (path: string) => disk.openToShrink!(path) }),
})

/** The file of the environment. Its writes do not use the reserve, and the network can send it without a copy. */
export const plainFile = (file: File): File => (file instanceof RepeatingFile ? file.plain : file)

class RepeatingFile implements File {
  constructor(
    readonly plain: File,
    private readonly withRoom: WithRoom,
  ) {}

  get path(): string {
    return this.plain.path
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.withRoom(this.path, () => this.plain.write(buffers, position), buffers)
  }

  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.withRoom(this.path, () => this.plain.writeAndSync(buffers, position), buffers)
  }

  truncate(size: number): Promise<void> {
    return this.withRoom(this.path, () => this.plain.truncate(size))
  }

  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.plain.read(target, offset, length, position)
  }

  sync(): Promise<void> {
    return this.plain.sync()
  }

  size(): Promise<number> {
    return this.plain.size()
  }

  close(): Promise<void> {
    return this.plain.close()
  }
}
