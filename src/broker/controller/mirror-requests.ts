/** Carries out AlterMirror with the decisions in `rules/mirrors*.ts`. */
import type { MetadataImage } from "../metadata/image.js"
import { mirrorByName } from "../metadata/mirrors.js"
import type { MetadataRecord } from "../metadata/records.js"
import { replay } from "../metadata/replay.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import { type alterMirror, mirrorActions } from "../../core/protocol/messages/alter-mirror.js"
import { type Decisions, isRefused } from "./decisions.js"
import { alterMirrorDefinition, createMirror, deleteMirror, unknownMirror } from "./rules/mirrors.js"
import { alterMirroredTopic, type MirrorRules } from "./rules/mirrors-topics.js"
import { type Failure, failure, type Outcome } from "./rules/outcome.js"

export interface MirrorRequestOptions {
  readonly clusterId: string
  readonly decisions: Decisions
  readonly rules: (image: MetadataImage) => MirrorRules
  /** See `MetadataController.submitSteps`. */
  readonly submitSteps: (
    count: number,
    decide: (image: MetadataImage, from: number) => { records: MetadataRecord[]; results: Outcome<void>[] },
  ) => Promise<Outcome<void>[]>
}

type Request = RequestOf<typeof alterMirror>

/** Small topics share a step of this many records, because each step costs every broker a sync. */
const stepSizeMax = 200

const none = { errorCode: Errors.NONE, errorMessage: null }

export async function carryOutAlterMirror(
  request: Request,
  { clusterId, decisions, rules, submitSteps }: MirrorRequestOptions,
): Promise<ResponseInputOf<typeof alterMirror>> {
  const { mirror, action, topics } = request
  const done = await decisions.submitParts<{ failure?: Failure }>(({ image }) => {
    const decided = decideOnMirror(image, request, clusterId)
    return "failure" in decided ? { records: [], response: decided } : { records: decided.ok, response: {} }
  })
  const refused = isRefused(done) ? done.refused : done.failure
  if (refused !== undefined || action < mirrorActions.addTopics) return { ...(refused ?? none), topics: [] }
  // Each topic is decided on the result of the previous one.
  const results = await submitSteps(topics.length, (image, from) => {
    const step = { records: [] as MetadataRecord[], results: [] as Outcome<void>[] }
    let after = image
    for (const topic of topics.slice(from, from + stepSizeMax)) {
      const decided = alterMirroredTopic(after, mirror, action, topic, rules(after))
      const records = "failure" in decided ? [] : decided.ok
      if (step.results.length > 0 && step.records.length + records.length > stepSizeMax) break
      step.records = step.records.concat(records)
      step.results.push("failure" in decided ? decided : { ok: undefined })
      if (step.records.length >= stepSizeMax) break
      for (const record of records) after = replay(after, record, image.offset, image.epoch)
    }
    return step
  })
  const failures = results.map((result) => ("failure" in result ? result.failure : none))
  // The sender repeats the request at the next controller.
  const moved = failures.find(({ errorCode }) => errorCode === Errors.NOT_CONTROLLER)
  if (moved !== undefined) return { ...moved, topics: [] }
  return { ...none, topics: topics.map(({ name }, index) => ({ name, ...failures[index]! })) }
}

function decideOnMirror(image: MetadataImage, request: Request, clusterId: string): Outcome<MetadataRecord[]> {
  const { mirror, action, settings, values } = request
  switch (action) {
    case mirrorActions.create:
      return createMirror(image, mirror, settings, clusterId)
    case mirrorActions.alter:
      return alterMirrorDefinition(image, mirror, settings, values)
    case mirrorActions.delete:
      return deleteMirror(image, mirror)
    case mirrorActions.makeReadOnly:
    case mirrorActions.makeWritable:
      return { ok: [] }
    default:
      if (action < 0 || action > mirrorActions.makeWritable)
        return failure(Errors.INVALID_REQUEST, `Unknown action ${action}.`)
      return mirrorByName(image, mirror) === undefined ? unknownMirror(mirror) : { ok: [] }
  }
}
