/** Asks the leader of a partition which jobs of a queue wait there. */
import { zeroUuid } from "../../../core/base/ids.js"
import { describeJobs, listedStates } from "../../../core/protocol/messages/queue-jobs.js"
import { outcome, Routing } from "../../cluster/routing.js"
import type { LetterTopic } from "./letters.js"

const pageMsMax = 60_000
const pageJobsMax = 1000
/** Further jobs count as finished, so no letter is left out for them. */
const waitingJobsMax = 2_000_000

/** Returns the offsets of the delayed and the ready jobs from `from` on. Errors: those of the admin client. */
export async function waitingJobs(
  { client: { cluster }, group: groupId }: LetterTopic,
  topic: string,
  partition: number,
  from: bigint,
): Promise<Set<number>> {
  const routing = new Routing(cluster.env, cluster, pageMsMax)
  const offsets = new Set<number>()
  // In this order, a job whose delay ends meanwhile is in one of the lists.
  for (const listedState of [listedStates.delayed, listedStates.ready])
    for (let listedFrom = Number(from); listedFrom >= 0 && offsets.size < waitingJobsMax;) {
      const call = routing.begin()
      const [page] = await routing.byLeader([{ topic, partition }], call, async (nodeId) => {
        const topicId = (await routing.topics([topic], call)).topics[0]?.topicId ?? zeroUuid
        const request = {
          groupId,
          partitions: [{ topicId, partition }],
          listedState,
          listedFrom,
          listedMax: pageJobsMax,
        }
        const { errorCode, partitions } = await routing.node(nodeId, describeJobs, request, call)
        return [outcome(errorCode || partitions[0]!.errorCode, `the jobs of group ${groupId}`, partitions[0]!)]
      })
      if (page!.error !== undefined) throw page!.error
      for (const { offset } of page!.value.jobs) offsets.add(offset)
      listedFrom = page!.value.nextOffset
    }
  return offsets
}
