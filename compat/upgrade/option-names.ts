/**
 * Gives options the names that a version of the package knows.
 *
 * The steps of the upgrade check are written with the names of the manual. The releases 0.1 and 0.2 have other names,
 * which the current version refuses.
 */
import { releases } from "../../verify/promises/releases.js"

const earlyReleases = releases.slice(0, 3)

/** For each call that the steps make: the early names by those of the manual. Durations must be numbers. */
const earlyNames = {
  consumer: { group: "groupId" },
  poll: { timeout: "timeoutMs" },
  producer: { transactionTimeout: "transactionTimeoutMs" },
  streams: { group: "applicationId" },
} as const

/** `root`: a build. That of a release has the commit in its name. The result keeps the type of the current version. */
export function optionsFor<const Options extends object>(
  root: string,
  call: keyof typeof earlyNames,
  options: Options,
): Options {
  if (!earlyReleases.some((release) => root.endsWith(release))) return options
  const names: Readonly<Record<string, string>> = earlyNames[call]
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [names[name] ?? name, value])) as Options
}
