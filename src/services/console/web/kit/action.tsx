/** Dialogs, and the forms of actions that change the cluster. Each form shows the equivalent command. */
import type { ComponentChildren } from "preact"
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks"
import type { Failure } from "../../shared/calls.js"
import { useAccess } from "./access.js"
import { failureOf, reloadAll } from "./api.js"
import { Command } from "./command.js"
import { TextField } from "./fields.js"
import { Failed } from "./layout.js"
import { announce } from "./notices.js"
import { currentPlace, setParams, useLocation } from "./router.js"

export interface DialogProps {
  readonly title: string
  readonly isWide?: boolean | undefined
  onClose(): void
  readonly children: ComponentChildren
}

export function Dialog({ title, isWide, onClose, children }: DialogProps) {
  const own = useRef<HTMLDialogElement>(null)
  const id = useId()
  const [text, setText] = useState<"none" | "typed" | "warned">("none")
  const onInput = ({ target }: Event) => target instanceof HTMLTextAreaElement && setText("typed")
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || text !== "typed") return
    event.preventDefault()
    setText("warned")
  }
  useLayoutEffect(() => {
    const dialog = own.current!
    dialog.showModal()
    dialog.querySelector<HTMLElement>("input, textarea, select")?.focus()
    // It returns the focus to the element that had it before.
    return () => dialog.close()
  }, [])
  return (
    <dialog
      ref={own}
      class={isWide ? "wide" : undefined}
      aria-labelledby={id}
      onCancel={onClose}
      {...{ onInput, onKeyDown }}
    >
      <div class="stack">
        <div class="row spread">
          <h2 id={id}>{title}</h2>
          <button type="button" onClick={onClose}>
            Close
          </button>
        </div>
        {text === "warned" && (
          <p class="note warn" role="alert">
            Press Escape again to discard your text.
          </p>
        )}
        {children}
      </div>
    </dialog>
  )
}

const closeAction = (): void => setParams({ action: undefined })
export const openAction = (id: string): void => setParams({ action: id })

/** Whether to offer a change. `isAllowed` false: the ACLs forbid it. */
export const useMayChange = (isAllowed = true): boolean => !useAccess().isReadOnly && isAllowed

export interface ActionProps {
  /** The value of the parameter `action` while the dialog is open. */
  readonly id: string
  readonly title: string
  readonly isAllowed?: boolean | undefined
  /** `none`: there is no button, and `openAction` opens the dialog. */
  readonly button?: "primary" | "danger" | "none"
  readonly isWide?: boolean
  /** A component with an `ActionForm`. It exists only while the dialog is open. */
  readonly children: ComponentChildren
}

/** A button and its dialog. It is missing if the user cannot make the change. */
export function Action({ id, title, isAllowed, button, isWide, children }: ActionProps) {
  const isOpen = useLocation().query.get("action") === id
  if (!useMayChange(isAllowed)) return null
  return (
    <>
      {button !== "none" && (
        <button type="button" class={button} aria-haspopup="dialog" onClick={() => openAction(id)}>
          {title}
        </button>
      )}
      {isOpen && (
        <Dialog title={title} isWide={isWide} onClose={closeAction}>
          {children}
        </Dialog>
      )}
    </>
  )
}

function dialogInAddress(): string {
  const { path, query } = currentPlace()
  return JSON.stringify([path, query.get("action"), query.get("row")])
}

/** The result ends the watch, and says whether the present dialog has been open all the time. */
function watchDialog(): () => boolean {
  const own = dialogInAddress()
  let isOpen = true
  const check = (): boolean => (isOpen &&= dialogInAddress() === own)
  addEventListener("hashchange", check)
  return () => {
    removeEventListener("hashchange", check)
    return check()
  }
}

export interface Outcome {
  readonly text: string
  /** Changes the address. It is not called if the user has left the dialog. */
  readonly leave?: (() => void) | undefined
}

export interface ActionFormProps {
  /** The text of the button. */
  readonly submit: string
  /** What does the same in a shell. */
  readonly command: string
  /** The change destroys something, and the user must type this name. */
  readonly confirm?: string | undefined
  readonly isDisabled?: boolean
  /** Resolves with a sentence about the result. Then the dialog closes and all data is loaded again. */
  run(): Promise<string | Outcome>
  readonly children?: ComponentChildren
}

export function ActionForm({ submit, command, confirm, isDisabled, run, children }: ActionFormProps) {
  const [typed, setTyped] = useState("")
  const [isRunning, setRunning] = useState(false)
  const [error, setError] = useState<Failure>()
  const isBlocked = isDisabled === true || isRunning || (confirm !== undefined && typed !== confirm)
  const onSubmit = async (event: Event) => {
    event.preventDefault()
    if (isBlocked) return
    setRunning(true)
    const hasStayed = watchDialog()
    try {
      const result = await run()
      const { text, leave }: Outcome = typeof result === "string" ? { text: result } : result
      announce(text)
      if (hasStayed()) {
        // First, so that the Back button does not open the dialog again.
        closeAction()
        leave?.()
      }
      reloadAll()
    } catch (thrown) {
      const failure = failureOf(thrown)
      if (hasStayed()) setError(failure)
      else announce(`"${submit}" has failed: ${failure.detail}`, "bad")
    } finally {
      setRunning(false)
    }
  }
  return (
    <form class="stack" onSubmit={onSubmit}>
      {children}
      {confirm !== undefined && (
        <TextField label="Type the name to confirm" hint={confirm} value={typed} onChange={setTyped} />
      )}
      <div class="field">
        <span>The same on the command line</span>
        <Command line={command} />
      </div>
      {error && <Failed error={error} />}
      <button type="submit" class={confirm === undefined ? "primary" : "danger"} aria-disabled={isBlocked}>
        {submit}
      </button>
    </form>
  )
}
