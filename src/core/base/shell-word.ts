/** Quotes a text if necessary, for a command that the user copies into a shell. */
export const shellWord = (text: string): string =>
  /^[\w.,:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
