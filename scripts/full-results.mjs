// Reads the results of the parts of `npm run check -- full`. They are committed, in verify/results.
import { join } from "node:path"
import { readPasses, writePasses } from "../build/verify/harness/passed.js"
import { Candidate } from "../build/verify/harness/candidate.js"
import { root } from "./prepare.mjs"
import { areas, fullParts } from "./steps.mjs"

const isStep = ({ name, step }) => name === `step ${step}`

/** `areaOf` has the paths that each step is about. */
export function storedParts(folder = join(root, "verify/results"), candidate = new Candidate(), areaOf = areas) {
  const whyOutdated = ({ commit, step, name }) => candidate.whyOutdated(commit, `${step} ${name}`, areaOf[step])
  return Object.entries(fullParts).map(([number, lanes]) => {
    const file = join(folder, `full-${number}.tsv`)
    /** A step counts only with all of its checks. So a fix that names one check repeats it, and opens its step. */
    const judged = () =>
      readPasses(file).map((pass, _, all) => {
        const covered = [pass, ...all.filter((each) => isStep(pass) && !isStep(each) && each.step === pass.step)]
        return { ...pass, reason: covered.map(whyOutdated).find((reason) => reason !== undefined) }
      })
    const passes = () => judged().filter(({ reason }) => reason === undefined)
    const missing = () =>
      lanes.flat().flatMap((step) => {
        const own = judged().filter(({ name }) => name === `step ${step}`)
        if (own.some(({ reason }) => reason === undefined)) return []
        return own.length === 0 ? step : `${step} (${own.at(-1).reason})`
      })
    const hasPassed = () => missing().length === 0
    return {
      number,
      lanes,
      file,
      hasPassed,
      /** A part that has passed begins again. Another one keeps the results that count, and runs only the rest. */
      begin: () => writePasses(file, hasPassed() ? [] : passes()),
      describe: () =>
        hasPassed()
          ? `full ${number} has passed on ${[...new Set(passes().map(({ commit }) => commit))].join(", ")}`
          : `full ${number} is DUE: ${missing().join(", ")}`,
    }
  })
}
