/**
 * Runs a program in namespaces of its own, without a route to this machine's network.
 *
 * When the program ends, for whatever reason, the kernel removes its processes, links and mounts. The files `hosts`,
 * `nsswitch.conf` and `resolv.conf` of its temporary folder are mounted over those of /etc.
 */
import type { ChildProcess, SpawnOptions } from "node:child_process"
import { join } from "node:path"
import { namespacesArePossible } from "../cluster/namespaces.js"
import { expect, repository, Skip, start, temporaryDirectory } from "../work.js"

const namespaces = ["--net", "--mount", "--pid", "--mount-proc", "--kill-child"]

/** Gives the program its own names of namespaces, temporary files and host names. */
const enter = `ip link set lo up
mount -t tmpfs tmpfs /run/netns
mount -t tmpfs tmpfs "$TMPDIR"
echo "127.0.0.1 localhost" >"$TMPDIR/hosts"
echo "hosts: files" >"$TMPDIR/nsswitch.conf"
touch "$TMPDIR/resolv.conf"
for file in hosts nsswitch.conf resolv.conf; do [ ! -e "/etc/$file" ] || mount --bind "$TMPDIR/$file" "/etc/$file"; done
exec "$@"`

/** Errors: `Skip`. */
export function needIsolation(): void {
  const obstacle = namespacesArePossible()
  if (obstacle !== undefined) throw new Skip(`no network namespaces: ${obstacle}`)
}

/** `module` is a path below build/compat. It gets the plan as JSON in its first argument. */
export function startIsolated(module: string, plan: object, options: SpawnOptions): ChildProcess {
  const program = [process.execPath, ...process.execArgv, join(repository, "build/compat", module)]
  return start("unshare", [...namespaces, "sh", "-ec", enter, "sh", ...program, JSON.stringify(plan)], {
    ...options,
    env: { ...process.env, TMPDIR: temporaryDirectory("isolated") },
  })
}

/** For code that changes the network or the name service of its own process. */
export function expectIsolated(): void {
  expect(process.pid === 1, "only a program that startIsolated has started may do this")
}
