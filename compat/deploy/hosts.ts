/**
 * Runs the commands of containers as plain processes, without a change of their names, ports and paths.
 *
 * Each host has its own network namespace, and a root folder with the layout of deploy/Dockerfile. Its programs and
 * Node are those of this machine. It runs as user 1000, who can write only to volumes.
 */
import { chmodSync, chownSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { NamespaceNetwork, namespacesArePossible } from "../cluster/namespaces.js"
import { expect, repository, Skip, start, temporaryDirectory } from "../work.js"

export type Variables = Readonly<Record<string, string>>

export const imageCommand: readonly string[] = ["/etc/kafka/docker/run"]
const userId = 1000

/** The mounts exist only for the one process, so the root folder can be deleted safely. */
const enter = `root=$1 checkout=$2 node=$3; hostname "$4"; shift 4
mount -o bind,ro /usr "$root/usr"
mount -o bind,ro "$checkout" "$root/opt/ottla"
mount -o bind,ro "$node" "$root/programs/node"
mount -o bind /dev/null "$root/dev/null"
mount -t proc proc "$root/proc"
exec chroot --userspec=${userId}:${userId} "$root" "$@"`

export class Host {
  readonly #root: string = temporaryDirectory("host")
  variables: Variables = {}

  constructor(
    readonly name: string,
    readonly address: string,
    readonly network: readonly string[],
  ) {
    const root = this.#root
    chmodSync(root, 0o755)
    for (const folder of ["usr", "proc", "opt/ottla", "opt/kafka"]) mkdirSync(join(root, folder), { recursive: true })
    for (const file of ["/programs/node", "/dev/null"]) this.write(file, "")
    for (const folder of ["bin", "lib", "lib64"]) symlinkSync(`usr/${folder}`, join(root, folder))
    symlinkSync("/opt/ottla/bin/kafka", join(root, "opt/kafka/bin"))
    symlinkSync("/opt/ottla/dist/ottla.js", join(root, "programs/ottla"))
    cpSync(join(repository, "deploy/image/run.sh"), join(root, imageCommand[0]!))
    symlinkSync("/etc/kafka", join(root, "etc/confluent"))
    this.write("/etc/nsswitch.conf", "hosts: files\n")
    this.write("/etc/host.conf", "multi on\n")
  }

  write(path: string, content: string | Buffer, mode?: number): void {
    mkdirSync(dirname(join(this.#root, path)), { recursive: true })
    writeFileSync(join(this.#root, path), content, { mode })
  }

  copy(folder: string, path: string): void {
    cpSync(folder, join(this.#root, path), { recursive: true })
  }

  addVolume(path: string): void {
    mkdirSync(join(this.#root, path), { recursive: true })
    chownSync(join(this.#root, path), userId, userId)
  }

  /** With an empty `network`, the process reaches the loopback addresses of this machine. */
  start(command: readonly string[], variables = this.variables, network = this.network): RunningTool {
    const [first, ...args] = [
      ...network,
      ...["unshare", "--mount", "--uts", "sh", "-ec", enter, "sh", this.#root, repository, process.execPath, this.name],
      ...["env", "-i", "PATH=/programs:/usr/bin", "HOME=/home/appuser"],
      ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
      ...command,
    ]
    return new RunningTool(this.name, start(first!, args, { stdio: ["ignore", "pipe", "pipe"] }))
  }

  /** Resolves with the standard output. Rejects unless the exit code is 0. */
  async run(...args: Parameters<Host["start"]>): Promise<string> {
    const tool = this.start(...args)
    await tool.until(`${args[0].join(" ")} ends`, () => !tool.isAlive)
    expect((await tool.ended()) === 0, `${args[0].join(" ")} failed on ${this.name}:\n${tool.lastLines}`)
    return tool.stdout
  }
}

/** Each host has a list of names, and the first is its own host name. Errors: Skip. */
export async function withHosts<T>(names: readonly string[][], use: (hosts: Host[]) => Promise<T>): Promise<T> {
  const obstacle = namespacesArePossible()
  if (obstacle !== undefined) throw new Skip(`no network namespaces: ${obstacle}`)
  const network = await NamespaceNetwork.open(names.length)
  try {
    const hosts = names.map(
      ([name], at) => new Host(name!, network.brokerListener(at + 1).bind.host, network.commandPrefix(at + 1)),
    )
    const lines = hosts.map(({ address }, at) => `${address} ${names[at]!.join(" ")}\n`)
    for (const host of hosts) host.write("/etc/hosts", `127.0.0.1 localhost\n${lines.join("")}`)
    return await use(hosts)
  } finally {
    await network.close()
  }
}
