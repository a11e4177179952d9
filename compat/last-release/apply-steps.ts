/** Changes the files of a release by the upgrade steps of the changelog. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect } from "../work.js"

export interface UpgradeStep {
  /** Words of the step's line in the top section of the changelog. */
  readonly changelog: string
  /** Paths in the release, or `names.txt`. Each must have a match. */
  readonly files: readonly string[]
  /** All matches are replaced, so a pattern needs the flag `g`. */
  readonly replace: string | RegExp
  /** `$&` is the match. */
  readonly by: string
}

/** Errors: the top section of `changelog` lacks the words of a step, or a step does not change one of its files. */
export function applySteps(steps: readonly UpgradeStep[], changelog: string, root: string): void {
  const topSection = changelog.split(/^## /m)[1] ?? ""
  for (const { changelog: words, files, replace, by } of steps) {
    expect(words !== "" && topSection.includes(words), `the top section of the changelog lacks the step "${words}"`)
    expect(files.length > 0, `the step "${words}" names no file`)
    for (const file of files) {
      const text = readFileSync(join(root, file), "utf8")
      const changed = text.replaceAll(replace, by)
      expect(changed !== text, `the step "${words}" changes nothing in ${file}`)
      writeFileSync(join(root, file), changed)
    }
  }
}
