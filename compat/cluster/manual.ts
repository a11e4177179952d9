/**
 * `npm run compat -- manual-recovery`: runs the commands of docs/recovery.md, while a producer and a consumer continue.
 *
 * Only systemd, folders and ports are replaced; "Logs from a backup" is left out. Each acknowledged record must be in
 * its topic once, and the consumer must have received all.
 */
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { freePortRange } from "../../verify/harness/free-port.js"
import type { Check } from "../check.js"
import { atEnd, expect, expectEqual, repository, run, tail, temporaryDirectory } from "../work.js"

const topic = "orders"
const sectionTimeoutMs = 180_000
/** Longer than the cluster has no leader in any section. */
const deliveryTimeoutMs = 300_000

interface Section {
  readonly title: string
  readonly commands: string
}

/**
 * Returns the sections in the order of the page. Commands before the first heading apply to all sections and are not
 * included.
 */
function sections(adapt: (commands: string) => string): Section[] {
  const page = readFileSync(join(repository, "docs/recovery.md"), "utf8")
  const [, ...parts] = page.split(/^## /m)
  return parts.map((part) => ({
    title: part.slice(0, part.indexOf("\n")),
    commands: adapt([...part.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block]) => block).join("\n")),
  }))
}

class Machines {
  private constructor(
    private readonly home: string,
    private readonly base: number,
  ) {}

  static async prepare(): Promise<Machines> {
    const home = temporaryDirectory("manual")
    // The ports of the four nodes are calculated from this one.
    const machines = new Machines(home, (await freePortRange(8)) - 4)
    for (const folder of ["bin", "etc", "data", "backup"]) mkdirSync(join(home, folder))
    machines.#program("ottla", `exec '${process.execPath}' '${repository}/dist/ottla.js' "$@"`)
    machines.#program(
      "systemctl",
      `verb=$1; shift
stop() { if [ -f "${home}/$1.pid" ]; then pid=$(cat "${home}/$1.pid"); kill $pid 2>/dev/null; while kill -0 $pid 2>/dev/null; do sleep 0.1; done; rm "${home}/$1.pid"; fi; }
start() { setsid '${process.execPath}' '${repository}/dist/ottla.js' server start --config "${home}/etc/$1.properties" --set ottla.http.listeners= >>"${home}/$1.log" 2>&1 </dev/null & echo $! >"${home}/$1.pid"; }
for unit in "$@"; do id=\${unit#ottla@}; case $verb in stop) stop $id;; start) start $id;; restart) stop $id; start $id;; esac; done`,
    )
    atEnd(() => {
      for (const id of [1, 2, 3, 4]) {
        const file = join(home, `${id}.pid`)
        if (!existsSync(file)) continue
        try {
          process.kill(Number(readFileSync(file, "utf8")), "SIGKILL")
        } catch {
          // The process has already ended.
        }
      }
    })
    return machines
  }

  #program(name: string, script: string): void {
    const path = join(this.home, "bin", name)
    writeFileSync(path, `#!/bin/sh\n${script}\n`)
    chmodSync(path, 0o755)
  }

  port(node: number, role: 2 | 3): number {
    return this.base + 2 * node + role
  }

  get bootstrap(): string {
    return [1, 2, 3].map((id) => `127.0.0.1:${this.port(id, 2)}`).join(",")
  }

  /** Replaces the page's folders and ports with those of this run. */
  readonly adapt = (commands: string): string =>
    commands
      .replaceAll("/etc/ottla", join(this.home, "etc"))
      .replaceAll("/var/lib/ottla", join(this.home, "data"))
      .replaceAll("/backup/", `${join(this.home, "backup")}/`)
      .replaceAll(/\$\{id\}909([23])/g, (_, role) => `$((${this.base} + 2 * id + ${role}))`)
      .replaceAll(/\b([1-4])909([23])\b/g, (_, id, role) => String(this.port(Number(id), Number(role) as 2 | 3)))

  configure(node: number, lines: readonly string[]): void {
    writeFileSync(join(this.home, "etc", `${node}.properties`), `${lines.join("\n")}\n`)
  }

  dataOf(node: number): string {
    return join(this.home, "data", String(node))
  }

  async sh(title: string, commands: string): Promise<void> {
    const env = { PATH: `${join(this.home, "bin")}:${process.env.PATH}`, OTTLA_BOOTSTRAP: this.bootstrap }
    const result = await run("sh", ["-euc", commands], { env, timeoutMs: sectionTimeoutMs })
    const logs = [1, 2, 3, 4].flatMap((id) => {
      const file = join(this.home, `${id}.log`)
      return existsSync(file) ? [`node ${id}: ${tail(readFileSync(file, "utf8"), 4)}`] : []
    })
    expect(
      result.code === 0,
      `${title}: exit ${result.code}\n${tail(result.stdout + result.stderr)}\n${logs.join("\n")}`,
    )
  }
}

/** Sends consecutive numbers and reads them as a member of a group. */
class Traffic {
  readonly #client: Client
  readonly acknowledged: number[] = []
  readonly seen = new Set<number>()
  #stopped = false
  readonly #work: Promise<unknown>

  constructor(bootstrap: string) {
    this.#client = new Client({ bootstrap, logger: { info() {}, warn() {}, error() {} } })
    this.#work = Promise.all([this.#produce(), this.#consume()])
    // `stop` awaits the result. Until then this prevents an unhandled rejection.
    this.#work.catch(() => {})
  }

  async #produce(): Promise<void> {
    const producer = this.#client.producer({ deliveryTimeoutMs })
    for (let next = 0; !this.#stopped; next++) {
      await producer.send({ topic, value: String(next) })
      this.acknowledged.push(next)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }

  async #consume(): Promise<void> {
    const consumer = this.#client.consumer({ groupId: "billing", topics: [topic], from: "earliest" })
    while (!this.#stopped || this.seen.size < this.acknowledged.length) {
      for (const { value } of await consumer.poll()) this.seen.add(Number(value))
      await consumer.commit()
    }
  }

  /** Resolves when all acknowledged records have been consumed. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.#work
    await this.#client.close()
  }
}

async function valuesIn(bootstrap: string, count: number): Promise<number[]> {
  await using client = new Client({ bootstrap })
  const consumer = client.consumer({ topics: [topic], from: "earliest" })
  const values: number[] = []
  while (values.length < count) for (const { value } of await consumer.poll()) values.push(Number(value))
  return values
}

export const manualRecovery: Check = {
  name: "manual-recovery",
  about: "the commands of docs/recovery.md",
  needsBroker: false,
  byNameOnly: true,
  async run() {
    const machines = await Machines.prepare()
    machines.configure(1, [
      "node.id=1",
      `listeners=PLAINTEXT://127.0.0.1:${machines.port(1, 2)}`,
      `log.dirs=${machines.dataOf(1)}`,
    ])
    await machines.sh("the first node", `systemctl start ottla@1\nuntil ottla topic create ${topic}; do sleep 1; done`)
    const traffic = new Traffic(machines.bootstrap)
    const took: string[] = []
    for (const { title, commands } of sections(machines.adapt)) {
      // This section applies only if the records of all nodes are lost.
      if (commands === "" || title === "Logs from a backup") continue
      const beganMs = Date.now()
      await machines.sh(title, commands)
      took.push(`${title} ${Math.round((Date.now() - beganMs) / 1000)} s`)
      if (title.startsWith("Most controllers"))
        await machines.sh(
          `${title}, from a backup`,
          commands.replace(/--from \S+/, machines.adapt("--from /backup/metadata")),
        )
    }
    await traffic.stop()
    const values = await valuesIn(machines.bootstrap, traffic.acknowledged.length)
    expectEqual(values.join(), traffic.acknowledged.join(), "records in the topic")
    return `${values.length} records, each stored once and consumed; ${took.join(", ")}`
  },
}
