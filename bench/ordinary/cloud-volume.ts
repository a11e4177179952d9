/**
 * Mounts ext4 on the model of a cloud volume in `cloud-volume.c`.
 *
 * Only the mount of ext4 holds the loop device and the process of the model, so one `umount` ends all three.
 */
import { spawnSync } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"

/** It runs without interruption, so that a signal leaves nothing half mounted. */
const mountScript = `set -e
trap '' INT TERM HUP
trap 'set +e; [ -z "$device" ] || losetup -d "$device"; umount -lq fuse; true' EXIT
flags=$(pkg-config --cflags --libs fuse3)
cc -O2 -o model "$1" $flags
./model -o max_threads=64,max_idle_threads=64 fuse
device=$(losetup -f --show --direct-io=on fuse/disk)
mkfs.ext4 -q -N 65536 -J size=64 -E lazy_itable_init=0,nodiscard "$device"
mount -o noatime "$device" volume`

/** `work` gets the mount points. Errors: the machine cannot mount a volume; the message says what is needed. */
export async function onCloudVolumes(
  folders: readonly string[],
  work: (mountPoints: readonly string[]) => Promise<void>,
): Promise<void> {
  const source = join(process.cwd(), "bench", "ordinary", "cloud-volume.c")
  const mountPoints = folders.map((folder) => join(folder, "volume"))
  const unmount = (): void => void spawnSync("umount", ["-l", ...mountPoints])
  // A benchmark that was killed with SIGKILL has left its volumes.
  unmount()
  process.on("exit", unmount)
  try {
    for (const cwd of folders) {
      for (const name of ["fuse", "volume"]) mkdirSync(join(cwd, name), { recursive: true })
      const { status, stderr, error } = spawnSync("sh", ["-c", mountScript, "sh", source], { cwd, encoding: "utf8" })
      if (status !== 0)
        throw new Error(
          `a cloud volume needs Linux, root, loop devices, a C compiler and libfuse3-dev: ${error?.message ?? stderr}`,
        )
    }
    await work(mountPoints)
  } finally {
    process.off("exit", unmount)
    unmount()
  }
}
