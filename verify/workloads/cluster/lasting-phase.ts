/**
 * Gives a healthy cluster a fault that does not heal, and checks three rules while it lasts.
 *
 * LIV5: with a good majority, writes continue. LIV6: if writes fail for long, `cluster health` does not say "healthy".
 * LIV8: a healthy majority commits about as fast as before, however slow the remaining node is.
 * The fault is repaired only after these checks, so that the usual checks of the end can follow.
 */
import { persistentMs } from "../../../src/broker/controller/rules/slow-brokers.js"
import { readHealth } from "../../../src/client/admin/placement/read-state.js"
import { ClientError } from "../../../src/client/errors.js"
import { warmUpMs } from "../../../src/programs/node/load-grace.js"
import { ViolationError } from "../../history.js"
import type { ClusterMember } from "./cluster-member.js"
import type { ClusterFaults } from "./faults.js"
import { type LastingOptions, lastingFaults } from "./lasting-faults.js"
import { SteadyWriters } from "./steady-writers.js"

/** Writes continue if none has waited for `steadyWaitMs` during `steadyMs`. That must be so within `steadyWithinMs`. */
const steadyWaitMs = 4000
const steadyWithinMs = 120_000
/** LIV6 applies to a write that has waited for this time. */
const longWaitMs = 9000
const stepMs = 250
/** LIV8 applies from this time after the start of the fault, but not before the brokers are warm. */
const fastAfterMs = 10_000
const measuredMs = 6000
/** Writes that have another leader or fewer replicas than before differ by this much. */
const noiseMs = 20

export async function lastingPhase(faults: ClusterFaults, options: LastingOptions): Promise<void> {
  const { model, world, members } = faults
  const random = world.random.fork("lasting fault")
  const writers = new SteadyWriters(model, faults.clients[0]!.env, options.minInsyncReplicas)
  await writers.start()
  const warmMs = world.nowMs + warmUpMs
  const fault = lastingFaults[options.fault]
  const calmMs = fault.isSlowness ? measuredMs : random.between(1500, 3500)
  await untilSteady(faults, writers, "before the fault", calmMs, steadyWithinMs)
  const healthyMs = writers.medianMs(world.nowMs - calmMs)
  const slowMs = Math.round(Math.min(1400, Math.max(random.magnitude(400, 1400), 10 * healthyMs)))
  const beganMs = world.nowMs

  const victims = victimsOf(options, random.shuffle([...members]), faults.activeController())
  const name = `${options.fault}${fault.isSlowness ? ` (${slowMs} ms)` : ""} on ${victims.map((victim) => victim.name).join(", ")}`
  model.remark(() => `FAULT ${name}, lasting`)
  model.counts.lastingFaults += 1
  // Without a write to the disk, this policy has acknowledged records that the disk now refuses.
  for (const topic of model.everyTopic) if (topic.flushPolicy === "memory") model.allowLoss(topic)
  const machines = members.map(({ node }) => node)
  const repairs = victims.map(({ node }) =>
    fault.begin(
      node,
      machines.filter((each) => each !== node),
      random,
      slowMs,
    ),
  )

  let isLasting = true
  const watchHealth = async (): Promise<void> => {
    for (; isLasting; await world.sleep(2000)) {
      const before = writers.longestWait
      if (before.ms < longWaitMs) continue
      model.counts.healthChecks += 1
      if ((await isHealthy(writers)) && writers.longestWait.ms > before.ms)
        model.violated(`LIV6: the cluster is "healthy" with ${name}: ${before.text}`)
    }
  }
  // If most nodes are slow, no write fails, and `health` only warns.
  const watching = fault.isSlowness && options.on === "most" ? undefined : watchHealth()
  if (options.on === "most") await world.sleep(options.steadyMs)
  else await untilSteady(faults, writers, `LIV5: with ${name}`, options.steadyMs, fault.gapMsMax)
  if (fault.isSlowness && options.on !== "most" && slowMs >= 10 * healthyMs) {
    const fastFromMs = Math.max(beganMs + fastAfterMs, warmMs + persistentMs)
    await world.sleep(Math.max(0, fastFromMs + measuredMs - world.nowMs))
    const medianMs = writers.medianMs(fastFromMs)
    if (medianMs > 2 * healthyMs + noiseMs)
      model.violated(
        `LIV8: with ${name}, writes take ${Math.round(medianMs)} ms, and before ${Math.round(healthyMs)} ms`,
      )
  }
  isLasting = false
  await watching

  model.remark(() => `FAULT ${name} is repaired`)
  for (const repair of repairs) repair()
  await faults.heal()
  await untilSteady(faults, writers, `after the repair of ${name}`, 0, steadyWithinMs)
  await writers.finish()
  model.verify()
}

function victimsOf({ on }: LastingOptions, members: ClusterMember[], active?: ClusterMember): ClusterMember[] {
  if (on === "most") return members.slice(1)
  const hasRole = (member: ClusterMember): boolean =>
    on === "broker" ? member.spec.isBroker : member.spec.isController && (member === active) === (on !== "other voter")
  return [members.find(hasRole)!]
}

async function untilSteady(
  { world, model }: ClusterFaults,
  writers: SteadyWriters,
  when: string,
  forMs: number,
  gapMsMax: number,
): Promise<void> {
  const beganMs = world.nowMs
  for (let sinceMs = beganMs; world.nowMs - writers.longestWait.ms - sinceMs <= forMs;) {
    await world.sleep(stepMs)
    const { ms, text } = writers.longestWait
    if (ms < steadyWaitMs) continue
    sinceMs = world.nowMs
    if (ms <= gapMsMax && world.nowMs - beganMs <= steadyWithinMs) continue
    model.verify()
    throw new ViolationError(`liveness: ${when}, after ${Math.round(world.nowMs - beganMs)} ms: ${text}`)
  }
}

async function isHealthy(writers: SteadyWriters): Promise<boolean> {
  const client = writers.newClient()
  try {
    return (await readHealth(client.admin({ timeout: 5000 }))).problems.length === 0
  } catch (error) {
    if (error instanceof ClientError) return false
    throw error
  } finally {
    await client.close()
  }
}
