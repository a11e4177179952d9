/**
 * SettleJobs and DescribeJobs: change, count and list the jobs of a queue in the partitions that this broker leads.
 *
 * Behaviour: each partition succeeds or fails separately. Both work without a session, and load the state if
 *            necessary. SettleJobs responds when its outcomes are stored.
 */
import { ruleSettings } from "../../../core/config/queue-rules.js"
import { groupOverrides } from "../../metadata/queues.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeJobs, jobActions, listedStates, settleJobs } from "../../../core/protocol/messages/queue-jobs.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

/** The time for which one DescribeJobs reads records that no member has fetched yet. */
const examinationMs = 2000
const countedAtOnce = 16
const listedJobsMax = 1000
const actions: readonly number[] = Object.values(jobActions)

export const settleJobsHandler = handler(settleJobs, (services, { groupId, memberId, partitions }, context) => {
  const { shares } = services
  const access = accessOf(services, context)
  const { lockMs, renewEnabled } = services.shareSettings(groupId)
  const results = partitions.map(async ({ topicId, partition: index, jobs }) => {
    const partition = shares.locate(access, topicId, index)
    if ("errorCode" in partition) return { errorCode: partition.errorCode, outcomes: [] }
    if (jobs.some(({ action }) => !actions.includes(action))) return { errorCode: Errors.INVALID_REQUEST, outcomes: [] }
    if (!renewEnabled && jobs.some(({ action }) => action === jobActions.renew))
      return { errorCode: Errors.INVALID_RECORD_STATE, outcomes: [] }
    const result = await shares.settle(groupId, partition, memberId, jobs)
    return "errorCode" in result
      ? { errorCode: result.errorCode, outcomes: [] }
      : { errorCode: Errors.NONE, outcomes: result }
  })
  const reply = Promise.all(results).then((all) => ({ errorCode: Errors.NONE, lockMs, partitions: all }))
  return { accepted: true as const, reply }
})

export const describeJobsHandler = handler(describeJobs, async (services, request, context) => {
  const { groupId, listedState, listedFrom: from, listedMax } = request
  const isList = listedState !== listedStates.none
  const partitions = isList ? request.partitions.slice(0, 1) : request.partitions
  const max = Math.max(1, Math.min(listedMax, listedJobsMax))
  const selection = { isDelayed: listedState === listedStates.delayed, retries: request.listedRetries, from, max }
  const { shares, env } = services
  const access = accessOf(services, context)
  const deadlineMs = env.clock.monotonicMs() + examinationMs
  const results = []
  for (let at = 0; at < partitions.length; at += countedAtOnce) {
    const counting = partitions.slice(at, at + countedAtOnce).map(async ({ topicId, partition: index }) => {
      const partition = shares.locate(access, topicId, index, "describe")
      if ("errorCode" in partition) return partition
      const found = isList
        ? await shares.listJobs(groupId, partition, selection, deadlineMs)
        : await shares.countJobs(groupId, partition, deadlineMs)
      return { errorCode: Errors.NONE, ...found }
    })
    results.push(...(await Promise.all(counting)))
  }
  const { queue, kafkaLetterTopic } = services.shareSettings(groupId)
  const deadLetterTopic = queue?.deadLetterTopic ?? kafkaLetterTopic ?? null
  const own = groupOverrides(services.image(), groupId)
  const rules = Object.values(ruleSettings).flatMap((name) => (own.has(name) ? { name, value: own.get(name)! } : []))
  const choosesLetterTopics = queue?.choosesLetterTopics === true
  return { errorCode: Errors.NONE, deadLetterTopic, choosesLetterTopics, rules, partitions: results }
})
