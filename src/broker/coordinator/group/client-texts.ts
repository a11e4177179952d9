/** Puts texts of clients into the reasons of a group's events, and removes them again. They can name any topic. */

const reasonCharactersMax = 255

/** Returns the reason that a client has given, for the end of the coordinator's own. */
export function clientReason(reason: string | null | undefined): string {
  if (!reason) return ""
  const short = reason.length > reasonCharactersMax ? `${reason.slice(0, reasonCharactersMax)}...` : reason
  return ` (reason given: ${short})`
}

export const matchesChanged = (regex: string): string => `the topics that match the expression ${regex} have changed`

export const withoutClientTexts = (reason: string): string =>
  reason.replace(/ \(reason given: .*|(?<=^the topics that match the expression) .*(?= have changed$)/s, "")
