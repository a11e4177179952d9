/** Writes and checks the positions that pages keep since 0078915: those of followers, and the ids of events. */
import { eventually } from "../../verify/harness/until.js"
import { expectEqual } from "../work.js"
import { type DataKind, type Stage, waitMsMax } from "./stage.js"

const followerPositions: DataKind = async (old) => {
  const followed = { topic: "followed", key: "k" }
  async function firstAfter({ client }: Stage, from: string): Promise<[value: string, position: string]> {
    const follower = client.follow({ ...followed, from, signal: AbortSignal.timeout(waitMsMax) })
    for await (const { value } of follower) return [String(value), follower.position!]
    throw new Error(`no record follows the position ${from}`)
  }
  await old.createTopic(followed.topic)
  await old.send(followed.topic, ["before"])
  const ofClient = await old.client.position(followed)
  await old.send(followed.topic, ["seen", "missed"])
  const [, ofFollower] = await firstAfter(old, ofClient)
  return async (now) => {
    expectEqual((await firstAfter(now, ofClient))[0], "seen", "the record after a position of the client")
    expectEqual((await firstAfter(now, ofFollower))[0], "missed", "the record after a position of a follower")
  }
}

/** Reads a stream up to the first event that matches, and returns the lines of that event. */
async function firstEvent(stage: Stage, path: string, wanted: RegExp): Promise<string> {
  const patiently = { everyMs: 1_000, withinMs: waitMsMax }
  const response = await eventually("the stream opens", () => stage.get(path), patiently)
  let text = ""
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk
    const event = text
      .split("\n\n")
      .slice(0, -1)
      .find((each) => wanted.test(each))
    if (event !== undefined) return event
  }
  throw new Error(`${path} has ended without ${wanted}: ${text}`)
}

const eventIdsOf =
  (topic: string, parameters: string): DataKind =>
  async (old) => {
    const path = `/topics/${topic}/stream?${parameters}`
    const idOf = (event: string): string => encodeURIComponent(/^id: ?(.*)/m.exec(event)![1]!)
    const recordAfter = (stage: Stage, event: string): Promise<string> =>
      firstEvent(stage, `${path}&last_event_id=${idOf(event)}`, /"valueText"/)
    const textOf = (event: string): string => JSON.parse(/^data: ?(.*)/m.exec(event)![1]!).valueText
    await old.createTopic(topic)
    await old.send(topic, ["before"])
    const start = await firstEvent(old, path, /^event: ?position/m)
    await old.send(topic, ["seen", "missed"])
    const seen = await recordAfter(old, start)
    return async (now) => {
      expectEqual(textOf(await recordAfter(now, start)), "seen", "the record after the id of a position")
      expectEqual(textOf(await recordAfter(now, seen)), "missed", "the record after the id of a record")
    }
  }

export const positionData: Readonly<Record<string, DataKind>> = {
  "positions of followers": followerPositions,
  "ids of events": eventIdsOf("streamed", "value=text"),
  "ids of the events of a key": eventIdsOf("streamed-by-key", "value=text&key=k"),
}
