// Names the candidate of the release, and fails if a part of `npm run check -- full` has not passed on it.
import { Candidate } from "../build/verify/harness/candidate.js"
import { storedParts } from "./full-results.mjs"

const { commit, problems } = new Candidate()
const parts = storedParts()
const lines = [`the candidate is ${commit ?? "MISSING"}`, ...problems, ...parts.map((part) => part.describe())]
process.stdout.write(`${lines.join("\n")}\n`)
process.exitCode = problems.length === 0 && parts.every((part) => part.hasPassed()) ? 0 : 1
