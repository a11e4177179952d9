/** Answers the actions that send dead letters back and drop them. A letter that is newer than the preview stays. */
import * as v from "valibot"
import { quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import type { DeadLetter } from "../../../client/queue/dead-letters.js"
import { placeOfId } from "../../../client/queue/redrive/letters.js"
import { needsOrigin } from "../../../client/queue/redrive/omitted-content.js"
import { needsConfirmation, othersText, type Reach } from "../../../client/queue/redrive/reach.js"
import { plural } from "../../../core/base/format.js"
import type { UserClients } from "../handler.js"
import { Decoder } from "../records/decoder.js"
import { type Letter, type Redrive, type RedriveInput, redrivenLettersMax } from "../shared/queues.js"
import { isSame, previewed } from "./previewed.js"
import { accepted, nameSchema, offsetSchema } from "./requests.js"

/** Of each end of a reason. */
const shownLengthMax = 250

/** Java names the error in the first line, and Python in the last. */
function shortened(text: string): string {
  const omitted = text.length - 2 * shownLengthMax
  if (omitted <= 0) return text
  return `${text.slice(0, shownLengthMax)} … (${plural(omitted, "more character")}) … ${text.slice(-shownLengthMax)}`
}

export async function letterOf(letter: DeadLetter, decoder: Decoder): Promise<Letter> {
  const { id, record, origin, deliveryCount, message, cause, isUnreadable } = letter
  return {
    id,
    place: { topic: record.topic, partition: record.partition, offset: Number(record.offset) },
    origin: { ...origin, offset: Number(origin.offset) },
    timestamp: record.timestamp,
    deliveryCount,
    message: shortened(message),
    cause: cause === undefined ? null : shortened(cause),
    key: await decoder.listed(record, "key"),
    value: await decoder.listed(record, "value"),
    isUnreadable,
    isLost: isUnreadable && !needsOrigin(letter),
  }
}

const lettersOf = ({ client }: UserClients, { group, topic }: RedriveInput) =>
  client.deadLetters({ group, deadLetterTopic: topic })

const topicIdOf = async (clients: UserClients, topic: string): Promise<string> =>
  accepted(await quickAdmin(clients).describeTopics([topic]))[0]!.topicId

async function namedLetter(clients: UserClients, input: RedriveInput): Promise<Letter | null> {
  const [letter] = input.id === undefined ? [] : await lettersOf(clients, input).peek({ ids: [input.id] })
  const decoder = new Decoder(clients, { keyFormat: "auto", valueFormat: "auto" })
  return letter === undefined ? null : letterOf(letter, decoder)
}

const noLetter = (id: string | undefined): string =>
  id === undefined ? "There is no open dead letter." : `The letter ${id} was sent back or dropped already.`

const optionsOf = ({ id, includeOutdated }: RedriveInput) => ({
  ...(id === undefined ? { max: redrivenLettersMax } : { ids: [id] }),
  includeOutdated,
})

/** By partition: the offset after the last of these letters. A redrive with `ids` would need more rights. */
function endsOf(ids: readonly string[]): number[] {
  const ends: number[] = []
  for (const [partition, offset] of ids.map(placeOfId)) ends[partition] = Math.max(ends[partition] ?? 0, offset + 1)
  return ends
}

const othersOf = (reach: Reach): string | undefined =>
  needsConfirmation(reach)
    ? othersText(reach)
    : reach.isMarked
      ? undefined
      : `all groups of ${reach.topic} get the records again`

async function redriveOf(clients: UserClients, input: RedriveInput, below?: readonly number[]): Promise<Redrive> {
  const topicId = await topicIdOf(clients, input.topic)
  const [ids, reaches] = [new Set<string>(), new Set<Reach>()]
  const counts = await lettersOf(clients, input).preview(optionsOf(input), below, ({ id }, reach) => {
    ids.add(id)
    if (reach !== undefined) reaches.add(reach)
  })
  const { sent, unreadable, outdated = 0, replaced = 0, cancelled = 0 } = counts
  return {
    topicId,
    ids: [...ids].sort(),
    counts: { sent, unreadable, outdated, replaced, cancelled },
    appendedTo: Array.from(reaches, ({ topic }) => topic).sort(),
    others: [...reaches].flatMap((reach) => othersOf(reach) ?? []).sort(),
  }
}

const name = v.pipe(nameSchema, v.nonEmpty())
export const letterId = v.pipe(v.string(), v.regex(/^(0|[1-9]\d{0,8}):(0|[1-9]\d{0,14})$/))
const count = offsetSchema

export const letterActions = {
  ...previewed("letters.redrive", {
    input: v.strictObject({
      group: name,
      topic: name,
      id: v.optional(letterId),
      includeOutdated: v.optional(v.boolean()),
    }),
    async preview(clients, input) {
      const state = await redriveOf(clients, input)
      const obstacle = state.ids.length === 0 ? noLetter(input.id) : undefined
      return { state, obstacle, letter: await namedLetter(clients, input) }
    },
    pinned: {
      state: v.strictObject({
        topicId: name,
        ids: v.pipe(v.array(letterId), v.maxLength(redrivenLettersMax)),
        counts: v.strictObject({ sent: count, unreadable: count, outdated: count, replaced: count, cancelled: count }),
        appendedTo: v.array(name),
        others: v.array(v.string()),
      }),
      holds: async (clients, input, state) => isSame(await redriveOf(clients, input, endsOf(state.ids)), state),
    },
    apply: (clients, input, { ids, appendedTo, others }) =>
      lettersOf(clients, input).redriveWithin(
        { below: endsOf(ids), appendedTo },
        { ...optionsOf(input), includeOtherGroups: others.length > 0 },
      ),
  }),
  ...previewed("letters.drop", {
    input: v.strictObject({ group: name, topic: name, id: letterId }),
    async preview(clients, input) {
      const [topicId, letter] = [await topicIdOf(clients, input.topic), await namedLetter(clients, input)]
      const state = { topicId, ids: letter === null ? [] : [letter.id] }
      return { state, letter, obstacle: letter === null ? noLetter(input.id) : undefined }
    },
    apply: (clients, input, { ids }) => lettersOf(clients, input).drop({ ids }),
  }),
}
