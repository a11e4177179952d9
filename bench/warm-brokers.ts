/**
 * Keeps the brokers of all systems running for all runs of a group, so that each is started and warmed only once.
 *
 * The systems get their loads alternately, and the others are idle meanwhile. A run deletes the topics that it has
 * filled, so that every run finds the same free memory and disk.
 */
import { readdirSync } from "node:fs"
import { Errors } from "../src/core/protocol/errors.js"
import { deleteTopics } from "../src/core/protocol/messages/delete-topics.js"
import { until } from "../verify/harness/until.js"
import { BrokerError, type WireClient } from "../verify/harness/wire-client.js"
import { byTurns, reportFailure, type RunContext } from "./context.js"
import { settleDisk } from "../verify/harness/machine.js"
import type { System } from "./systems.js"

const deleteTopicsVersion = 5
const deleteTimeoutMs = 120_000

type Run = (index: number) => Promise<void>

/**
 * `open` starts and warms one system, and then calls `ready` with the work of one run. `ready` resolves when all runs
 * of all systems have ended. A system that fails is left out, and the reason is reported.
 */
export async function onWarmBrokers<S extends Pick<System, "title">>(
  context: RunContext,
  group: string,
  systems: readonly S[],
  open: (system: S, ready: (run: Run) => Promise<void>) => Promise<void>,
): Promise<void> {
  await withAllOpen<S, { readonly title: string; readonly run: Run }>(
    context,
    group,
    systems,
    (system, ready) => open(system, (run) => ready({ title: system.title, run })),
    (all) => byTurns(context, group, all, ({ run }, index) => run(index)),
  )
}

/** Like `onWarmBrokers`, but `work` decides what to do with the values that `ready` got. */
export async function withAllOpen<S extends Pick<System, "title">, T>(
  context: RunContext,
  group: string,
  systems: readonly S[],
  open: (system: S, ready: (value: T) => Promise<void>) => Promise<void>,
  work: (all: readonly T[]) => Promise<void>,
): Promise<void> {
  const opened = new Map<S, T>()
  const openFrom = async ([system, ...others]: readonly S[]): Promise<void> => {
    if (system === undefined) return work([...opened.values()])
    context.say(`${group}: ${system.title} starts and gets warm`)
    try {
      await open(system, (value) => {
        opened.set(system, value)
        return openFrom(others)
      })
    } catch (error) {
      reportFailure(context, `${group}, ${system.title}`, error)
      if (!opened.has(system)) await openFrom(others)
    }
  }
  await openFrom(systems)
}

/** Like `removeTopic`, but also waits until the disk has no more work. */
export async function deleteTopic(client: WireClient, topic: string, logDirectories: readonly string[]): Promise<void> {
  await removeTopic(client, topic, logDirectories)
  settleDisk()
}

/** Deletes a topic. Resolves when its folders have left the log directories. */
export async function removeTopic(client: WireClient, topic: string, logDirectories: readonly string[]): Promise<void> {
  const request = { topics: [], topicNames: [topic], timeoutMs: deleteTimeoutMs }
  const { errorCode } = (await client.request(deleteTopics, deleteTopicsVersion, request)).responses[0]!
  // With a busy disk, Apache Kafka can answer that the topic is unknown. The folders show whether it was deleted.
  if (errorCode !== 0 && errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION)
    throw new BrokerError(`topic ${topic} is not deleted`, errorCode)
  const isThere = () => logDirectories.some((path) => readdirSync(path).some((name) => name.startsWith(`${topic}-`)))
  await until(`the files of topic ${topic} are deleted`, () => !isThere())
}
