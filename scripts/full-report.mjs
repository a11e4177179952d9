// Fails if a part of `npm run check -- full` has not passed since the last release.
import { storedParts } from "./full-results.mjs"

const parts = storedParts()
for (const part of parts) process.stdout.write(`${part.describe()}\n`)
process.exitCode = parts.every((part) => part.hasPassed()) ? 0 : 1
