/**
 * Chooses the format of each store and repartition topic at the start of an application, and records it.
 *
 * Invariant: a topic keeps its format while it has entries. So two versions can run at once, and a rollback works.
 */
import { SchemaRegistryError } from "../../client/schema-errors.js"
import { thrownText } from "../../client/thrown-text.js"
import { StreamsError, TopologyError } from "../errors.js"
import type { Plan } from "../plan/plan.js"
import type { AnyCodec } from "../stores/store-codec.js"
import type { EarlierRun } from "./earlier-run.js"
import { FormatTopic } from "./format-topic.js"
import {
  builtInNames,
  declaredBy,
  formatOf,
  innerOf,
  nameOf,
  newFormat,
  openFormat,
  unrecordedFormat,
  useNewFormats,
} from "./formats.js"
import { checkJoinedKeys } from "./joined-keys.js"
import { refuseNewStores } from "./new-stores.js"
import { checkPlacedKeys } from "./placed-keys.js"
import { type Place, placesOf } from "./places.js"
import { isJsonText, likelyFormats, misfit } from "./samples.js"
import { type Format, jsonOrStrings, type Opened, type StoredCodec, type StoredPart } from "./stored-codec.js"
import { checkedShapes } from "./shapes.js"

const partName = ({ side, part }: StoredPart): string => (side === undefined ? part : `${side} ${part}`)
const keyOf = (place: Place, part: StoredPart): string => `${place.topic} ${partName(part)}`

interface Question {
  readonly place: Place
  readonly part: StoredPart
  readonly recorded: Format | undefined
  readonly samples: readonly Buffer[]
}

/** Entries show a format that empty topics then follow. Keys with windows follow the store that has made them. */
const turnOf = ({ part, samples }: Question): number => (innerOf(part.codec.given) ? 2 : samples.length > 0 ? 0 : 1)

/** The string "100" of the default codec and the JSON number 100 have the same bytes. */
function mayBeJson({ part, recorded, samples }: Question): boolean {
  const isDefault = part.part === "value" && part.codec.use === "inherited" && declaredBy(part) === "default"
  return isDefault && recorded === undefined && samples.length > 0 && samples.every(isJsonText)
}

class Settlement {
  /** Codecs whose own bytes were found in state without a record: Kafka Streams has written it. */
  readonly #ownBytes = new Set<AnyCodec>()
  /** The two stores of a join share the codec of their keys. */
  readonly chosen = new Map<StoredCodec, Format>()

  constructor(
    private readonly run: EarlierRun,
    private readonly topic: FormatTopic,
  ) {}

  async question(place: Place, part: StoredPart): Promise<Question> {
    const recorded = this.topic.formats.get(keyOf(place, part))
    const isKnown = place.kind === "repartition" || builtInNames.has(part.codec.given)
    const isUnchanged = isKnown && recorded?.declared === declaredBy(part)
    const records = isUnchanged ? [] : (await this.run.contentOf(place.topic)).samples
    return { place, part, recorded, samples: records.flatMap((record) => part.bytesIn?.(record) ?? []) }
  }

  async #candidates({ place, part, recorded, samples }: Question): Promise<Format[]> {
    const { given, users, format } = part.codec
    if (recorded === undefined && this.chosen.has(part.codec)) return [this.chosen.get(part.codec)!]
    const isNew = place.kind !== "local" && !this.run.topics.has(place.topic)
    if (isNew && users.size > 0) return [format!]
    // Without a record, the next process could not know a new format.
    if (isNew) return [this.topic.refusal === undefined ? newFormat(place, part) : unrecordedFormat(part)]
    if (recorded !== undefined) return [recorded]
    if (samples.length > 0) return likelyFormats(part, samples)
    const follows = place.kind !== "local" && this.#ownBytes.has(given)
    return [follows ? formatOf(part, nameOf(given)) : unrecordedFormat(part)]
  }

  async choose(question: Question): Promise<Opened> {
    const { place, part, recorded, samples } = question
    let reason: Error | undefined
    for (const format of await this.#candidates(question)) {
      const opened = await openFormat(place, part, format, samples)
      if (opened === undefined) continue
      reason = await misfit(part, opened.codec, samples)
      if (reason !== undefined) continue
      const { given } = part.codec
      if (recorded === undefined && samples.length > 0 && format.bytes === nameOf(given)) this.#ownBytes.add(given)
      return opened
    }
    if (place.kind === "local") {
      const generation = (recorded?.generation ?? 0) + 1
      return (await openFormat(place, part, { ...unrecordedFormat(part), generation }))!
    }
    const { isFilled, wasWritten } = await this.run.contentOf(place.topic)
    if (isFilled || (wasWritten && place.placesState && part.part === "key"))
      throw this.#refusal(question, reason, "give the operator a new name and list the old one in removedStores")
    if (await this.run.hasMembers())
      throw this.#refusal(question, reason, "stop all processes of the old version first")
    return (await openFormat(place, part, newFormat(place, part)))!
  }

  #refusal({ place, part, recorded }: Question, reason: Error | undefined, remedy: string): StreamsError {
    const earlier = part.part === "key" ? recorded?.declared : recorded?.bytes
    return new StreamsError(
      "INCOMPATIBLE_STATE",
      `the ${partName(part)}s of ${place.title} were written with ${earlier ? `the codec "${earlier}"` : "another codec"}, ` +
        `and its present codec "${declaredBy(part)}" cannot continue them${reason ? `: ${reason.message}` : ""}. ` +
        `To keep them, give the operator the former codec with the option \`${part.part}\`. Or ${remedy}. ` +
        `To process all records again, run: ottla streams reset ${this.run.settings.applicationId}`,
      reason,
    )
  }
}

export function registryFailed(error: unknown): never {
  if (!(error instanceof SchemaRegistryError)) throw error
  throw new StreamsError(error.code, `the schemas of the application cannot be loaded: ${thrownText(error)}`, error)
}

/** `user` relies on the formats until `releaseFormats`. Errors: StreamsError; TopologyError; those of the client. */
export async function settleFormats(run: EarlierRun, plan: Plan, user: object): Promise<void> {
  await checkPlacedKeys(run, plan).catch(registryFailed)
  const places = placesOf(plan)
  // Such stores begin empty at each start.
  if (places.every(({ kind }) => kind === "local" && run.settings.state.directory === undefined))
    return useNewFormats(plan).catch(registryFailed)
  const topic = new FormatTopic(run)
  await topic.open()
  const isUnrecorded = (place: Place): boolean =>
    topic.formats.size > 0 && place.parts.some((part) => !topic.formats.has(keyOf(place, part)))
  await refuseNewStores(run, plan, places, isUnrecorded)
  const settlement = new Settlement(run, topic)
  const questions = await Promise.all(
    places.flatMap((place) => place.parts.map((part) => settlement.question(place, part))),
  )
  const formats = await checkedShapes(run, places, topic.formats)
  for (const question of questions.sort((one, other) => turnOf(one) - turnOf(other))) {
    const { place, part } = question
    const { format, codec, warning } = await settlement.choose(question).catch(registryFailed)
    if (warning !== undefined) run.client.cluster.env.log.log("warn", warning)
    const { users, format: used } = part.codec
    users.delete(user)
    if (users.size > 0 && (used?.bytes !== format.bytes || used.id !== format.id))
      throw new TopologyError(
        `another application runs this topology with another format of ${place.title}. Build one topology for each`,
      )
    users.add(user)
    settlement.chosen.set(part.codec, format)
    part.codec.settle(format, codec)
    part.codec.mayBeJson = mayBeJson(question)
    // A guess is not recorded, so that the next start can still correct it.
    if (part.codec.mayBeJson)
      run.client.cluster.env.log.log(
        "warn",
        `the values of ${place.title} have no recorded codec and are read as strings. ${jsonOrStrings}`,
      )
    else formats.set(keyOf(place, part), format)
  }
  for (const { place, part } of questions) await checkJoinedKeys(run, plan, place, part).catch(registryFailed)
  await topic.write(formats)
  // If other topics are missing too, their error names the cause.
  if (topic.refusal === undefined || places.some((each) => each.kind !== "local" && !run.topics.has(each.topic))) return
  run.client.cluster.env.log.log(
    "warn",
    `the codecs of the stores cannot be recorded, so a change of them may not be noticed. Create the topic ${topic.name} ` +
      "with cleanup.policy=compact, and allow Read and Write on it",
    { error: thrownText(topic.refusal) },
  )
}

export function releaseFormats(plan: Plan, user: object): void {
  for (const { parts } of placesOf(plan)) for (const { codec } of parts) codec.users.delete(user)
}
