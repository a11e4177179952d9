/**
 * Writes the refusals of a topic whose name collides with another one, and removes the other name from them. Only the
 * broker knows which topics the user may see, and it gets only the text from the controller.
 */
export const collidesInSeparators = (name: string, other: string): string =>
  `Topic '${name}' collides with existing topic: ${other}`

export const collidesInCase = (name: string, other: string): string =>
  `Topic '${name}' collides with topic '${other}': the file system of log.dirs ignores letter case, so both would have the same folders.`

export const withoutHiddenTopic = (message: string, sees: (topic: string) => boolean): string =>
  message
    .replace(/(?<=collides with )existing topic: (\S+)$/, (text, other: string) =>
      sees(other) ? text : "an existing topic.",
    )
    .replace(/(?<=collides with )topic '(\S+)'/, (text, other: string) => (sees(other) ? text : "an existing topic"))
