// Prints the result of each test as a line of JSON, for `run.mjs`.
import { inspect } from "node:util"

/** Separates results from the output of the tests. */
export const resultMark = "\x1eresult "
/** The name of an empty test that follows the tests of each file. */
export const fileEnd = "end of the file"
/** The CPU times of the files whose end is not reported yet. */
export const cpuTimes = []

export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type === "test:diagnostic" && /^(Error|Warning)/.test(data.message)) yield `${data.message}\n`
    if (type !== "test:pass" && type !== "test:fail") continue
    const { error } = data.details
    const failure = type === "test:fail" ? inspect(error.cause ?? error) : undefined
    const cpuMs = data.name === fileEnd ? cpuTimes.shift() : undefined
    yield `${resultMark}${JSON.stringify({ name: data.name, skip: data.skip ?? data.todo, failure, cpuMs })}\n`
  }
}
