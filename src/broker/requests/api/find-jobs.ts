/**
 * FindJobs: the states and outcomes of jobs by their keys, in the partitions that this broker leads. FindOutcomes: the
 * part of this that the leader of the results topic, or of a retry topic, does for another broker.
 *
 * Behaviour: each partition succeeds or fails separately. FindJobs needs Read on the results topic.
 */
import { resultsTopicOf } from "../../../core/config/results-topics.js"
import { Errors } from "../../../core/protocol/errors.js"
import { findOutcomes } from "../../../core/protocol/messages/queue-definitions.js"
import { findJobs, type JobStateName, jobStates } from "../../../core/protocol/messages/queue-jobs.js"
import { groupOverrides, queueTopics } from "../../metadata/queues.js"
import { factsText } from "../../queues/outcome-records.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

/** Of one response. The further partitions are asked for again. */
const valueBytesMax = 16 << 20
const askedAtOnce = 16

export const findJobsHandler = handler(findJobs, async (services, { groupId, partitions }, context) => {
  const { shares } = services
  const access = accessOf(services, context)
  const results = resultsTopicOf(groupId)
  if (!access.may("read", "topic", results))
    return {
      errorCode: Errors.TOPIC_AUTHORIZATION_FAILED,
      errorMessage: `the user needs an ACL with Read on ${results}`,
      partitions: [],
    }
  const topics = queueTopics(groupOverrides(services.image(), groupId))
  if (topics.length > 0 && services.shareSettings(groupId).rules?.hasResults !== true)
    return {
      errorCode: Errors.INVALID_CONFIG,
      errorMessage: "it keeps no results. Give its workers results: true, and unique",
      partitions: [],
    }
  const all = (jobs: readonly unknown[], state: JobStateName) => ({
    jobs: jobs.map(() => ({ state, offset: -1, value: null })),
  })
  let bytes = 0
  const answerTo = async ({ topicId, partition: index, jobs }: (typeof partitions)[number]) => {
    const partition = shares.locate(access, topicId, index, "describe")
    if ("errorCode" in partition) return { ...partition, jobs: [] }
    const isAsked = topics.includes(partition.topic) && bytes < valueBytesMax
    let found = (isAsked ? await shares.findJobs(groupId, partition, jobs) : undefined) ?? all(jobs, "unknown")
    if ("errorCode" in found) return { ...found, jobs: [] }
    if (bytes >= valueBytesMax) found = all(jobs, "again")
    for (const { value } of found.jobs) bytes += value?.length ?? 0
    return {
      errorCode: Errors.NONE,
      ...found,
      ...(!topics.includes(partition.topic) && {
        obstacle:
          topics.length > 0
            ? `the queue does not read the topic ${partition.topic}`
            : "no worker has started a queue of this name",
      }),
      jobs: found.jobs.map((job) => ({ ...job, state: jobStates[job.state] })),
    }
  }
  const answers = []
  for (let at = 0; at < partitions.length; at += askedAtOnce)
    answers.push(...(await Promise.all(partitions.slice(at, at + askedAtOnce).map(answerTo))))
  return { errorCode: Errors.NONE, partitions: answers }
})

export const findOutcomesHandler = handler(findOutcomes, async ({ outcomeIndexes, shares }, request) => {
  const { topic, leaderEpoch, groupId, retryTopic, firstPartition } = request
  const wanted = request.wanted.map((each) => ({ ...each, key: each.key.toString("latin1") }))
  if (groupId !== "") {
    const keys = wanted.map(({ key }) => key)
    const jobs = await shares.findRedriven(groupId, { topic: retryTopic, leaderEpoch, firstPartition, keys })
    const redriven = jobs.map((each) => (typeof each === "string" ? { state: each } : each))
    return { errorCode: Errors.NONE, outcomes: [], redriven }
  }
  const found = await outcomeIndexes.find(topic, leaderEpoch, wanted)
  if ("errorCode" in found) return { errorCode: found.errorCode, outcomes: [] }
  const outcomes = found.map((each) =>
    typeof each === "string" ? { facts: each, value: null } : { ...each, facts: factsText(each) },
  )
  return { errorCode: Errors.NONE, outcomes }
})
