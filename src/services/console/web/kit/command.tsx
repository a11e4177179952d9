/** Shows commands and other text that the reader can copy. */
import { useState } from "preact/hooks"
import { commandLine, type Words } from "../../shared/shell.js"
import { useAccess } from "./access.js"

const defaultAddress = /^(?:127\.0\.0\.1|localhost):9092$/

/**
 * Returns a function that writes an `ottla` command for this cluster. `names` are its positional arguments; a name that
 * starts with a hyphen is not read as a flag.
 */
export function useOttla(): (words: Words, names?: readonly string[], flags?: Words) => string {
  const { bootstrap } = useAccess()
  const address = !defaultAddress.test(bootstrap) && ["-b", bootstrap]
  return (words, names = [], flags = []) =>
    names.some((name) => name.startsWith("-"))
      ? commandLine(["ottla", words, flags, address, "--", names])
      : commandLine(["ottla", words, names, flags, address])
}

/** Pages that are not secure have no `navigator.clipboard`. An open dialog blocks all elements outside it. */
async function copy(text: string, button: HTMLElement): Promise<void> {
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(text)
  const area = Object.assign(document.createElement("textarea"), { value: text })
  button.after(area)
  area.select()
  const isCopied = document.execCommand("copy")
  area.remove()
  button.focus()
  if (!isCopied) throw new Error("the browser has refused to copy")
}

export function CopyButton({ text, label = "Copy" }: { readonly text: string; readonly label?: string }) {
  const [result, setResult] = useState<string>()
  const onClick = ({ currentTarget }: { readonly currentTarget: HTMLElement }) =>
    copy(text, currentTarget).then(
      () => setResult("Copied"),
      () => setResult("Not copied"),
    )
  return (
    <button type="button" aria-live="polite" onClick={onClick} onBlur={() => setResult(undefined)}>
      {result ?? label}
    </button>
  )
}

/** Longer commands are shown in part and copied completely. */
const shownLengthMax = 2000

export function Command({ line }: { readonly line: string }) {
  return (
    <div class="command">
      <code>{line.length > shownLengthMax ? `${line.slice(0, shownLengthMax)} …` : line}</code>
      <CopyButton text={line} />
    </div>
  )
}
