/**
 * Kills two `ottla registry` processes and their broker in turn while clients register schemas. No acknowledged id or
 * version may be lost or given twice.
 */
import type { Check } from "../check.js"
import { RestartableBroker } from "../restartable-broker.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, expectEqual, freePort } from "../work.js"
import { RegistryHttp } from "./http.js"
import { startRegistry } from "./processes.js"

const rounds = 3
const clientsPerNode = 2
/** Before each kill, each node must acknowledge this many more schemas. */
const schemasPerKill = 15
const progressTimeoutMs = 60_000
/** Clients share the subjects, so that they also compete for versions. */
const subjects = ["a", "b", "c"]

interface Registered {
  readonly subject: string
  readonly schema: string
  readonly id: number
}

/** One registry, and what it has acknowledged in all of its processes. */
class Node {
  readonly http: RegistryHttp
  readonly acknowledged: Registered[] = []
  unanswered = 0
  process: Promise<RunningTool>

  constructor(
    private readonly bootstrap: string,
    readonly port: number,
  ) {
    this.http = new RegistryHttp(`http://127.0.0.1:${port}`)
    this.process = startRegistry(bootstrap, port)
  }

  async killAndStart(): Promise<void> {
    const killed = (await this.process).kill()
    this.process = killed.then(() => startRegistry(this.bootstrap, this.port))
    await this.process
  }

  /** A request without a result is not repeated: a repetition would store a schema that the registry has lost. */
  async register(subject: string, schema: string): Promise<void> {
    await this.process
    const answer = await this.http.send("POST", `/subjects/${subject}/versions`, { schema }).catch(() => undefined)
    if (answer === undefined || answer.status >= 500) this.unanswered += 1
    else {
      expect(answer.status === 200, `a registration got ${JSON.stringify(answer)}`)
      this.acknowledged.push({ subject, schema, id: (answer.body as Registered).id })
    }
  }
}

/** Registers different schemas on every node until `body` has ended. */
async function underLoad(nodes: readonly Node[], body: () => Promise<void>): Promise<void> {
  let isDone = false
  let count = 0
  const client = async (node: Node): Promise<void> => {
    while (!isDone) {
      const number = count++
      const schema = JSON.stringify({ type: "fixed", name: "Key", size: number + 1 })
      await node.register(subjects[number % subjects.length]!, schema)
    }
  }
  const clients = nodes.flatMap((node) => Array.from({ length: clientsPerNode }, () => client(node)))
  const results = await Promise.allSettled([...clients, body().finally(() => (isDone = true))])
  for (const result of results) if (result.status === "rejected") throw result.reason
}

async function progress(nodes: readonly Node[]): Promise<void> {
  const waits = nodes.map(async (node) => {
    const wanted = node.acknowledged.length + schemasPerKill
    await (await node.process).until("it registers", () => node.acknowledged.length >= wanted, progressTimeoutMs)
  })
  await Promise.all(waits)
}

async function expectAll(node: Node, acknowledged: readonly Registered[]): Promise<void> {
  const stored: Registered[] = []
  for (const subject of subjects) {
    const versions = await node.http.ok<number[]>("GET", `/subjects/${subject}/versions`)
    expectEqual(versions.at(-1), versions.length, `the last version of ${subject}`)
    for (const version of versions) stored.push(await node.http.ok("GET", `/subjects/${subject}/versions/${version}`))
  }
  const byId = new Map(stored.map(({ id, subject, schema }) => [id, { subject, schema }]))
  expectEqual(byId.size, stored.length, "different ids")
  expectEqual(new Set(stored.map(({ schema }) => schema)).size, stored.length, "different schemas")
  for (const { id, subject, schema } of acknowledged) expectEqual(byId.get(id), { subject, schema }, `id ${id}`)
}

export const registryKillLoop: Check = {
  name: "registry-kill-loop",
  about: "two registries and their broker",
  needsBroker: false,
  async run(context) {
    const broker = await RestartableBroker.start(context)
    return broker.during(async () => {
      const nodes = [new Node(broker.bootstrap, await freePort()), new Node(broker.bootstrap, await freePort())]
      const victims = Array.from({ length: rounds }, () => [...nodes, broker]).flat()
      try {
        await Promise.all(nodes.map((node) => node.process))
        await nodes[0]!.http.ok("PUT", "/config", { compatibility: "NONE" })
        await underLoad(nodes, async () => {
          for (const victim of victims) {
            await progress(nodes)
            await victim.killAndStart()
          }
          await progress(nodes)
        })
        // The first node reads the topic from its start. The second one answers from the state that it has kept.
        await nodes[0]!.killAndStart()
        const acknowledged = nodes.flatMap((node) => node.acknowledged)
        for (const node of nodes) await expectAll(node, acknowledged)
        const unanswered = nodes.reduce((sum, node) => sum + node.unanswered, 0)
        return `${victims.length} kills, ${acknowledged.length} ids kept, ${unanswered} requests without a result`
      } finally {
        await Promise.allSettled(nodes.map(async (node) => (await node.process).kill()))
      }
    })
  },
}
