/** Counts what a redrive would do, and changes nothing. */
import { groupBy } from "../../../core/base/group-by.js"
import { retryTopicOf } from "../../../core/config/letter-topics.js"
import { mayRead, mayWrite, permitted } from "../retry-topics.js"
import { LeftOut } from "./left-out.js"
import {
  type DeadLetter,
  isForbidden,
  type LetterBatch,
  type LetterTopic,
  openLetters,
  type Selection,
} from "./letters.js"
import { withContents } from "./omitted-content.js"
import { OutdatedLetters } from "./outdated.js"
import { Progress, progressTopicOf } from "./progress.js"
import { includeOtherGroupsText, needsConfirmation, othersText, type Reach, reachOf } from "./reach.js"
import { readQueue, readsRetryTopic } from "./retry-route.js"
import { jobIdOf } from "./sent-jobs.js"

async function* completeLetters(
  letters: LetterTopic,
  selection: Selection,
  warn: (line: string) => void,
): AsyncGenerator<LetterBatch> {
  for await (const batch of openLetters(letters, (await Progress.load(letters)).closed, selection))
    yield* withContents(letters, batch, warn)
}

/** `reach` is set if its record is appended to its own topic. */
export type LetterVisitor = (letter: DeadLetter, reach: Reach | undefined) => void

/** Errors: those of `readsRetryTopic`, of the admin client and of a consumer. */
export async function previewRedrive(
  letters: LetterTopic,
  selection: Selection,
  includeOutdated: boolean,
  visit?: LetterVisitor,
): Promise<{ sent: number; unreadable: number } & LeftOut["counts"]> {
  const warnings = new Set<string>()
  const warn = (line: string): void => void warnings.add(line)
  const outdated = includeOutdated ? undefined : new OutdatedLetters(letters, warn)
  const queue = await readQueue(letters).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  )
  const mayRetry = async (source: string): Promise<boolean> => {
    const names = [progressTopicOf(letters.group), retryTopicOf(letters.group, source)]
    return (await permitted(letters.client.cluster, names, mayRead | mayWrite)).length === names.length
  }
  const leftOut = new LeftOut()
  const counts = { sent: 0, unreadable: 0 }
  const reaches = new Map<string, Reach>()
  for await (const batch of completeLetters(letters, selection, warn))
    for (const found of groupBy(batch.letters, ({ origin }) => origin.topic).values()) {
      const isAppended =
        queue === undefined || !readsRetryTopic(letters, queue, found) || !(await mayRetry(found[0]!.origin.topic))
      const reasons = await outdated?.among(found, isAppended)
      for (const letter of found) {
        const reason =
          reasons?.get(letter) ?? (outdated?.followsFirst(letter, jobIdOf(letter)) ? "replaced" : undefined)
        if (reason !== undefined) leftOut.add(letter, reason)
        else counts[letter.isUnreadable ? "unreadable" : "sent"]++
        const { topic } = letter.origin
        const isCopied = isAppended && reason === undefined && !letter.isUnreadable
        if (isCopied && !reaches.has(topic)) reaches.set(topic, await reachOf(letters, topic))
        visit?.(letter, isCopied ? reaches.get(topic) : undefined)
      }
    }
  for (const reach of reaches.values().filter(needsConfirmation))
    warn(`${othersText(reach)}, so the redrive needs ${includeOtherGroupsText}`)
  for (const line of [...warnings, ...leftOut.lines(true)])
    letters.client.cluster.env.log.log("warn", line, { groupId: letters.group })
  return { ...counts, ...leftOut.counts }
}
