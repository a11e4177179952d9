/** Names of the output formats of lists (`-o`). `output.ts` prints the lists. */
export const outputForms = ["table", "json", "jsonl", "name"] as const
export type OutputForm = (typeof outputForms)[number]

/** The default of `--format`, with which records are printed. */
export const defaultFormat = "%v\\n"
