/** Lists the partial faults. A name with `@c` makes the faulty node the active controller. */
import { setTimeout as sleep } from "node:timers/promises"
import { until } from "../../verify/harness/until.js"
import { clients } from "../../verify/harness/cluster-network.js"
import { Damage, damagedTopic, damagedTopicConfigs } from "../production/damage.js"
import { stalledMs } from "../production/slow-disk.js"
import { whileFrozen } from "../resources/small-file-system.js"
import { tail } from "../work.js"
import type { Links } from "./links.js"
import type { Cast, Fault, Row, Scene } from "./scene.js"
import { nodeIds, operatorHost } from "./stage.js"

const stutter = { stalledMs: 1_200, wellMs: 1_800 }
const slowProcessor = { stoppedMs: 270, runningMs: 30 }
const crashLoop = { downMs: 2_000, upMs: [500, 1_500, 2_500] }
const nat = { idleSeconds: 8, pauseAfterMs: 1_000, pauseMs: 10_000 }
const lateReadMs = 20_000
const slowLookUpMs = 3_000
/** The time that the operator needs to react. */
const demoteAfterMs = 3_000

const row = (fault: Fault, options: Omit<Row, "prepare"> = {}): Row => ({ ...options, prepare: () => fault })

const slowSyncs = (ms: number): Row =>
  row(async ({ stage, faulty, over }) => {
    stage.disk(faulty).delaySyncs(ms)
    await over
    stage.disk(faulty).heal()
  })

const ofLinks = (cause: (links: Links, faulty: number, peers: number[], cast: Cast) => Promise<void>): Row =>
  row((scene) => cause(scene.stage.links, scene.faulty, [scene.second, scene.third], scene))

const loss = (percent: number): Row =>
  ofLinks((links, faulty, peers) => links.lose(faulty, [...peers, clients], percent))

const vanish = ofLinks((links, faulty, peers) => links.cut(faulty, [...peers, clients, operatorHost]))

export const faults: Readonly<Record<string, Row>> = {
  "disk-100": slowSyncs(100),
  "disk-1000": slowSyncs(1_000),
  "disk-1000@c": slowSyncs(1_000),
  "disk-stutter": row(stutteringDisk),
  "disk-stall": slowSyncs(stalledMs),
  "disk-freeze@c": row(({ stage, faulty, over }) => whileFrozen(stage.cluster.node(faulty).folder, over), {
    needs: "ext4",
  }),
  "slow-cpu": row(stopAndGo),
  "loss-5": loss(5),
  "loss-20": loss(20),
  cut: ofLinks((links, faulty, _, { third }) => links.cut(faulty, [third])),
  "cut-controller": ofLinks((links, faulty, _, { second }) => links.cut(faulty, [second])),
  "no-inbound@c": ofLinks((links, faulty, peers) => links.block(peers, [faulty])),
  "no-peers": ofLinks((links, faulty, peers) => links.cut(faulty, peers)),
  "no-outbound": ofLinks((links, faulty, peers) => links.block([faulty], peers)),
  "no-clients": row(noClients, { hasNoGapTarget: true }),
  vanish,
  "vanish@c": vanish,
  "forget-node": ofLinks((links, faulty, peers) => links.forget(faulty, peers)),
  "forget-clients": ofLinks((links) => links.forget(clients, nodeIds)),
  "nat-idle": row(natIdle, { leadMs: nat.idleSeconds * 1000 }),
  "crash-loop": row(crashAgainAndAgain),
  "dns-kill@c": row(killWithSlowNames, { needs: "host names" }),
  damage: { prepare: damage },
}

async function stutteringDisk({ stage, faulty, lasts, over }: Scene): Promise<void> {
  while (lasts()) {
    stage.disk(faulty).delaySyncs(stalledMs)
    await sleep(stutter.stalledMs)
    stage.disk(faulty).heal()
    await Promise.race([over, sleep(stutter.wellMs)])
  }
}

async function stopAndGo({ stage, faulty, lasts }: Scene): Promise<void> {
  const { process } = stage.cluster.node(faulty)
  for (; lasts(); await sleep(slowProcessor.runningMs)) {
    process.pause()
    await sleep(slowProcessor.stoppedMs)
    process.resume()
  }
}

/** No node can notice this fault. The remedy is a command of the operator. */
async function noClients({ stage, faulty, second, over, note, violated }: Scene): Promise<void> {
  const beganMs = performance.now()
  const demote = async (...flags: string[]): Promise<boolean> => {
    const words = ["cluster", "demote", String(faulty), ...flags]
    const result = await stage.command(second, ...words)
    if (result?.code !== 0) violated(`ottla ${words.join(" ")} has failed: ${tail(result?.stderr ?? "no result", 1)}`)
    return result?.code === 0
  }
  await stage.links.cut(faulty, [clients])
  await sleep(demoteAfterMs)
  if (!(await demote())) return
  note(`demoted after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
  await over
  await stage.links.heal()
  await demote("--undo")
}

async function natIdle({ stage, load }: Scene): Promise<void> {
  await stage.links.forgetIdle(nat.idleSeconds)
  // The new limit applies to a connection from its next packet on.
  await sleep(nat.pauseAfterMs)
  load.isPaused = true
  await sleep(nat.pauseMs)
  load.isPaused = false
}

async function crashAgainAndAgain({ stage, faulty, lasts, over }: Scene): Promise<void> {
  const node = stage.cluster.node(faulty)
  for (let crash = 0; lasts(); crash++) {
    await node.kill()
    await Promise.race([over, sleep(crashLoop.downMs)])
    await node.start()
    await Promise.race([over, sleep(crashLoop.upMs[crash % crashLoop.upMs.length])])
  }
}

async function killWithSlowNames({ stage, faulty, over }: Scene): Promise<void> {
  stage.names.delayMs = slowLookUpMs
  await stage.cluster.node(faulty).kill()
  await over
  stage.names.delayMs = 0
  await stage.cluster.node(faulty).start()
}

/** A bit changes in an old segment of the leader. A further consumer and worker then read that partition. */
async function damage({ stage, faulty }: Cast): Promise<Fault> {
  const node = stage.cluster.node(faulty)
  const damaged = new Damage(stage.connect(damagedTopic), node.directory)
  await stage.createTopic(damagedTopic, [faulty], { configs: damagedTopicConfigs })
  await damaged.fill()
  await node.stop()
  damaged.changeBit()
  await node.start()
  await stage.view.inSync(damagedTopic)
  return async ({ load, over, note, violated }) => {
    if (damaged.isRepaired) note("repaired before the first read")
    // Each record ends the wait for it, and begins the wait for the next. So the start of a reader is no gap.
    const waits = new Map<string, () => void>()
    let finished = 0
    const reading = new AbortController()
    const read = damaged.read(reading.signal, (kind, isLast) => {
      waits.get(kind)?.()
      if (isLast) finished++
      else waits.set(kind, load.calls.begin(kind, damagedTopic))
    })
    await over
    // A worker may start late. A record that never comes is reported below, and so is the wait for it.
    await until("all damaged records are read", () => finished === 2, { withinMs: lateReadMs }).catch(() => {})
    reading.abort()
    for (const end of waits.values()) end()
    await read
    for (const violation of await damaged.violations()) violated(violation)
  }
}
