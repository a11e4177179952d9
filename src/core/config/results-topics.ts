/** Names and defines the topic in which the brokers store the outcomes of a queue with results. */
import { topicNameFor } from "./letter-topics.js"

/** The setting of a topic with the group whose outcomes it has. It keeps them out of a user's topic of this name. */
export const resultsOfSetting = "ottla.queue.results.of"

export const resultBytesMax = 1_000_000

export const resultsTopicOf = (group: string): string => topicNameFor(`${group}.results`)

/** It is not compacted, because the last record of a key can be the outcome of an earlier job, as after a redrive. */
export const resultsTopicFor = (group: string): { partitions: number; configs: Record<string, string> } => ({
  partitions: 1,
  configs: {
    [resultsOfSetting]: group,
    "retention.ms": "86400000",
    "segment.ms": "3600000",
    "max.message.bytes": `${resultBytesMax + (64 << 10)}`,
  },
})

export const foreignResultsText = (group: string): string =>
  `the topic ${resultsTopicOf(group)} is not meant for the results of the queue ${group}. Use another group, or give the topic ${resultsOfSetting}=${group}`
