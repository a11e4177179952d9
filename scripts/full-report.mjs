// Names the candidate of the release, and fails if a part of `npm run check -- full` is due.
import { Candidate } from "../build/verify/harness/candidate.js"
import { readPasses } from "../build/verify/harness/passed.js"
import { searches } from "../build/verify/soak/jobs.js"
import { storedParts } from "./full-results.mjs"
import { steps } from "./steps.mjs"

const candidate = new Candidate()
const { commit, problems } = candidate
const parts = storedParts(undefined, candidate)
const checks = parts.flatMap(({ file }) => readPasses(file).map(({ name }) => name))
for (const word of candidate.unknownWords([...Object.keys({ ...steps, ...searches }), ...checks]))
  problems.push(`no step, search or stored check has "${word}" in its name`)
const lines = [`the candidate is ${commit ?? "MISSING"}`, ...problems, ...parts.map((part) => part.describe())]
process.stdout.write(`${lines.join("\n")}\n`)
process.exitCode = problems.length === 0 && parts.every((part) => part.hasPassed()) ? 0 : 1
