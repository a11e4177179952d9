/** Mounts a small file system, and fills or freezes it as another program would. */
import { spawnSync } from "node:child_process"
import { appendFileSync, mkdirSync, rmSync, statfsSync, statSync } from "node:fs"
import { dirname, join } from "node:path"
import { atEnd, expect, onPath, runOk, Skip, temporaryDirectory } from "../work.js"

export type FileSystemKind = "tmpfs" | "ext4"

const isMountPoint = (path: string): boolean => statSync(path).dev !== statSync(dirname(path)).dev

/** Blocks all writes to the small ext4 at `path` until `over` settles. Another process may have mounted it. */
export async function whileFrozen(path: string, over: Promise<unknown>): Promise<void> {
  expect(isMountPoint(path), `${path} is not the root of a file system`)
  await runOk("fsfreeze", ["--freeze", path])
  await over.finally(() => runOk("fsfreeze", ["--unfreeze", path]))
}

export class SmallFileSystem {
  private constructor(
    readonly path: string,
    readonly unmount: () => void,
  ) {}

  /** Errors: `Skip`. */
  static async mount(kind: FileSystemKind, size = "40M"): Promise<SmallFileSystem> {
    if (process.getuid?.() !== 0 || !onPath("mkfs.ext4")) throw new Skip("mounts need root on Linux, and mkfs.ext4")
    const home = temporaryDirectory("full-disk")
    const [path, image] = [join(home, "disk"), join(home, "image")]
    mkdirSync(path)
    if (kind === "ext4") await runOk("mkfs.ext4", ["-q", "-F", "-m", "0", "-b", "4096", image, size])
    const source = kind === "ext4" ? ["-o", "loop", image] : ["-t", "tmpfs", "-o", `size=${size}`, "tmpfs"]
    const { status, stderr } = spawnSync("mount", [...source, path], { encoding: "utf8" })
    if (status !== 0) throw new Skip(`this machine does not allow the mount: ${stderr.trim()}`)
    const unmount = atEnd(() => {
      // A process that waits for a frozen file system cannot be killed.
      if (kind === "ext4" && isMountPoint(path)) spawnSync("fsfreeze", ["--unfreeze", path], { stdio: "ignore" })
      spawnSync("umount", ["-l", path], { stdio: "ignore" })
    })
    return new SmallFileSystem(path, unmount)
  }

  /** The bytes that can be added until this part of the file system is used. */
  bytesUntil(usedShare: number): number {
    const { blocks, bsize } = statfsSync(this.path)
    return Math.max(0, Math.round((usedShare - this.usedShare) * blocks * bsize))
  }

  get usedShare(): number {
    const { blocks, bavail } = statfsSync(this.path)
    return 1 - bavail / blocks
  }

  async fillTo(usedShare: number): Promise<void> {
    await runOk("fallocate", ["--length", String(Math.max(1, this.bytesUntil(usedShare))), join(this.path, "other")])
  }

  takeFreeSpace(): void {
    for (const bytes of [1 << 20, 4096])
      try {
        for (;;) appendFileSync(join(this.path, "other"), Buffer.alloc(bytes))
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error
      }
  }

  giveSpaceBack(): void {
    rmSync(join(this.path, "other"))
  }
}
