// Reads the results of the parts of `npm run check -- full`. They are committed, in verify/results.
import { join } from "node:path"
import { readPasses, writePasses } from "../build/verify/harness/passed.js"
import { Candidate } from "../build/verify/harness/candidate.js"
import { root } from "./prepare.mjs"
import { fullParts } from "./steps.mjs"

/** A fix that names a step repeats all of its checks. One that names a check repeats it, and so opens its step. */
function validPasses(all, counts) {
  const covered = (pass) => (pass.name === `step ${pass.step}` ? all.filter(({ step }) => step === pass.step) : [pass])
  return all.filter((pass) => covered(pass).every(({ step, name }) => counts(pass.commit, `${step} ${name}`)))
}

/** `counts(commit, name)` tells whether a result of that commit counts. */
export function storedParts(folder = join(root, "verify/results"), counts = new Candidate().counts) {
  return Object.entries(fullParts).map(([number, lanes]) => {
    const file = join(folder, `full-${number}.tsv`)
    const passes = () => validPasses(readPasses(file), counts)
    const missing = () => lanes.flat().filter((step) => !passes().some(({ name }) => name === `step ${step}`))
    const hasPassed = () => missing().length === 0
    return {
      number,
      lanes,
      file,
      hasPassed,
      /** A part that has passed begins again. Another one continues, so that a fix does not cost its whole time. */
      begin: () => writePasses(file, hasPassed() ? [] : passes()),
      describe: () =>
        hasPassed()
          ? `full ${number} has passed on ${[...new Set(passes().map(({ commit }) => commit))].join(", ")}`
          : `full ${number} has NOT PASSED on the candidate: ${missing().join(", ")}`,
    }
  })
}
