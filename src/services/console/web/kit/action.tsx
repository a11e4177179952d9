/** Dialogs, and the forms of actions that change the cluster. Each form shows the equivalent command. */
import type { ComponentChildren } from "preact"
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks"
import type { ActionInput, ActionName, ActionResult, Confirmed, Failure, PreviewOf } from "../../shared/calls.js"
import { useAccess } from "./access.js"
import { call, failureOf, type Result, reloadAll, useFixedCall } from "./api.js"
import { Command } from "./command.js"
import { Button, TextField } from "./fields.js"
import { discardUnsent, KeptScope, markSent } from "./kept.js"
import { Failed, Loaded } from "./layout.js"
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
  /** What the dialog is about, if the path and the parameter `row` do not say it. Each subject has its own text. */
  readonly subject?: string
  /** A component with an `ActionForm`. It exists only while the dialog is open. */
  readonly children: ComponentChildren
}

/** A button and its dialog. It is missing if the user cannot make the change. */
export function Action({ id, title, isAllowed, button, isWide, subject, children }: ActionProps) {
  const isOpen = useLocation().query.get("action") === id
  if (!useMayChange(isAllowed)) return null
  const scope = JSON.stringify([dialogInAddress(), subject])
  const onClose = (): void => {
    discardUnsent(scope)
    closeAction()
  }
  return (
    <>
      {button !== "none" && (
        <button type="button" class={button} aria-haspopup="dialog" onClick={() => openAction(id)}>
          {title}
        </button>
      )}
      {isOpen && (
        <Dialog title={title} isWide={isWide} onClose={onClose}>
          <KeptScope.Provider value={scope}>{children}</KeptScope.Provider>
        </Dialog>
      )}
    </>
  )
}

function dialogInAddress(...more: string[]): string {
  const { path, query } = currentPlace()
  return JSON.stringify([path, ...["action", "row", ...more].map((name) => query.get(name))])
}

/** The result ends the watch, and says whether the present dialog has been open all the time. */
function watchDialog(): () => boolean {
  const own = dialogInAddress("record")
  let isOpen = true
  const check = (): boolean => (isOpen &&= dialogInAddress("record") === own)
  addEventListener("hashchange", check)
  return () => {
    removeEventListener("hashchange", check)
    return check()
  }
}

export interface Outcome {
  readonly text: string
  /** The action has found nothing to do, or has done only a part. */
  readonly isShort?: boolean | undefined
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
  /** A sentence that says why the form cannot be sent. */
  readonly obstacle?: string | undefined
  /** Resolves with a sentence about the result. Then the dialog closes and all data is loaded again. */
  run(): Promise<string | Outcome>
  readonly children?: ComponentChildren
}

class OutdatedError extends Error {}

/** It would confirm a new preview unseen. */
function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.key === "Enter" && event.repeat && !(event.target instanceof HTMLTextAreaElement)) event.preventDefault()
}

export function ActionForm({ submit, command, confirm, run, children, ...rest }: ActionFormProps) {
  const scope = useContext(KeptScope)!
  const [typed, setTyped] = useState("")
  const [isRunning, setRunning] = useState(false)
  const [error, setError] = useState<Failure>()
  const unconfirmed = confirm !== undefined && typed !== confirm ? "The name is not typed yet." : undefined
  const obstacle = isRunning ? "The action is running." : (rest.obstacle ?? unconfirmed)
  const onSubmit = async (event: Event) => {
    event.preventDefault()
    if (obstacle !== undefined) return
    setRunning(true)
    setError(undefined)
    const hasStayed = watchDialog()
    const succeeded = markSent(scope)
    try {
      const result = await run()
      const { text, isShort, leave }: Outcome = typeof result === "string" ? { text: result } : result
      announce(text, isShort ? "warn" : "good")
      const isOpen = hasStayed()
      succeeded(isOpen)
      if (isOpen) {
        // First, so that the Back button does not open the dialog again.
        closeAction()
        leave?.()
      }
      reloadAll()
    } catch (thrown) {
      const failure = failureOf(thrown)
      // The name may now mean something else, such as a topic that was created again.
      if (thrown instanceof OutdatedError) setTyped("")
      if (hasStayed()) setError(failure)
      else announce(`"${submit}" has failed: ${failure.detail}`, "bad")
    } finally {
      setRunning(false)
    }
  }
  return (
    <form class="stack" onSubmit={onSubmit} onKeyDown={ignoreHeldEnter}>
      {children}
      {confirm !== undefined && (
        <TextField label="Type the name to confirm" hint={confirm} value={typed} onChange={setTyped} />
      )}
      <div class="field">
        <span>The same on the command line</span>
        <Command line={command} />
      </div>
      {error && <Failed error={error} />}
      <Button type="submit" class={confirm === undefined ? "primary" : "danger"} obstacle={obstacle}>
        {submit}
      </Button>
    </form>
  )
}

export interface PreviewFormProps<N extends ActionName> extends Omit<ActionFormProps, "command" | "run"> {
  readonly action: N
  /** A text says what the user must still enter. */
  readonly input: ActionInput<N> | string
  /** It has the effect of the preview, asks by itself, or is a dry run. So it never has `--yes`. */
  readonly command: string | ((preview: PreviewOf<N> | undefined) => string)
  /** Shows what the action will do, after the children. */
  show?(preview: PreviewOf<N>): ComponentChildren
  done(result: ActionResult<N>, preview: PreviewOf<N>): string | Outcome
}

const outdatedText = "nothing was changed, because the preview was out of date. Check the new one, and confirm again"

/** The form of an action that moves or deletes something. The server applies its preview, or returns a new one. */
export function PreviewForm<N extends ActionName>(props: PreviewFormProps<N>) {
  const { action, input, command, show, done, children, ...rest } = props
  const isComplete = typeof input !== "string"
  const loaded = useFixedCall(`${action}.preview`, (isComplete ? input : undefined) as never) as Result<PreviewOf<N>>
  const [renewed, setRenewed] = useState<{ readonly of: unknown; readonly preview: PreviewOf<N> }>()
  const preview = renewed !== undefined && renewed.of === loaded.data ? renewed.preview : loaded.data
  const missing = !isComplete ? input : loaded.error ? "There is no preview." : "The preview is loading."
  const run = async (): Promise<string | Outcome> => {
    const answer = (await call(action, { input, state: preview!.state } as never)) as Confirmed<
      PreviewOf<N>,
      ActionResult<N>
    >
    if ("result" in answer) return done(answer.result, preview!)
    setRenewed({ of: loaded.data, preview: answer.outdated })
    throw new OutdatedError(outdatedText)
  }
  return (
    <ActionForm
      {...rest}
      command={typeof command === "string" ? command : command(preview)}
      obstacle={rest.obstacle ?? (preview === undefined ? missing : preview.obstacle)}
      run={run}
    >
      {children}
      {isComplete && (
        <div class="stack tight preview" aria-live="polite">
          <Loaded result={{ ...loaded, data: preview }}>{(shown) => show?.(shown)}</Loaded>
        </div>
      )}
    </ActionForm>
  )
}
