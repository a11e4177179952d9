/**
 * The lists of topics that `topic-list-scenarios.ts` sends to each API, and the topics that they name.
 *
 * Each entry has a name and an id, and an API takes the one that its version needs.
 */
import { hangMs } from "../../verify/harness/until.js"
import { type Uuid, zeroUuid } from "../../src/core/base/ids.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import type { Session } from "./session.js"

export interface Entry {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

/** With an authorizer, a client may only create the topics with this prefix. */
export const hiddenPrefix = "hidden-"

export type Key = "a" | "b" | "c" | "hidden" | "hidden2" | "gone" | "gone2" | "hiddenGone" | "empty"
export type Topics = Readonly<Record<Key, Omit<Entry, "partitions">>>

/** Creates topics with two partitions, whose names contain `owner`. Resolves when they have a leader. */
export async function topicsOf(session: Session, owner: string): Promise<Topics> {
  const names = [`${owner}-a`, `${owner}-b`, `${owner}-c`, `${hiddenPrefix}${owner}-1`, `${hiddenPrefix}${owner}-2`]
  const answer = await session.send(createTopics, 7, {
    topics: names.map((name) => ({ name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] })),
    timeoutMs: hangMs,
  })
  const [a, b, c, hidden, hidden2] = names.map((name) => ({
    name,
    topicId: session.call(answer!.topics.find((each) => each.name === name)!.topicId, `id of ${name}`),
  }))
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, timestamp: -1 }))
  const ready: readonly number[] = [Errors.NONE, Errors.TOPIC_AUTHORIZATION_FAILED]
  await session.askUntil(
    "the topics have a leader",
    listOffsets,
    7,
    { replicaId: -1, isolationLevel: 0, timeoutMs: 0, topics: names.map((name) => ({ name, partitions })) },
    ({ topics }) => topics.every((topic) => topic.partitions.every(({ errorCode }) => ready.includes(errorCode))),
  )
  const missing = (name: string, letter: string) => ({
    name,
    topicId: session.call(`${letter.repeat(21)}A` as Uuid, `id of ${name}`),
  })
  return {
    ...{ a: a!, b: b!, c: c!, hidden: hidden!, hidden2: hidden2! },
    gone: missing(`${owner}-gone`, "B"),
    gone2: missing(`${owner}-gone-2`, "C"),
    hiddenGone: missing(`${hiddenPrefix}${owner}-gone`, "D"),
    empty: { name: "", topicId: zeroUuid },
  }
}

const lists: Readonly<Record<string, string>> = {
  "no topics": "",
  "several topics": "a:0,1 b:0 c:1",
  "a topic twice": "a:0 b:0 a:1",
  "a partition in two entries": "a:0 b:0 a:0",
  "a partition twice in one entry": "a:0,0,1",
  "a topic without partitions": "a: b:0",
  "unknown topics": "gone:0 a:0 gone2:0,1",
  "an unknown topic twice": "gone:0 a:0 gone:1",
  "unknown partitions": "a:0,9 b:7 c:0",
  "a negative partition": "a:0 b:-1",
  "an empty name or id": "empty:0 a:0",
  "hidden topics": "hidden:0 a:0 hidden2:0,1 hiddenGone:0",
  "a hidden topic twice": "hidden:0 a:0 hidden:1",
}

/** Each list with its label. */
export const listsOf = (topics: Topics): (readonly [label: string, entries: readonly Entry[]])[] =>
  Object.entries(lists).map(([label, text]) => [
    label,
    [...text.matchAll(/(\w+):(\S*)/g)].map(([, key, partitions]) => ({
      ...topics[key as Key],
      partitions: partitions === "" ? [] : partitions!.split(",").map(Number),
    })),
  ])
