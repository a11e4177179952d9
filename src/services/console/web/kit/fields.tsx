/** Fields of forms, each with its label and an optional hint, and their buttons. */
import type { ComponentChildren } from "preact"
import { useId, useState } from "preact/hooks"

interface Field<T> {
  readonly label: string
  readonly value: T
  onChange(value: T): void
  readonly hint?: string | undefined
}

type Labelling = { readonly id: string; readonly "aria-describedby": string | undefined }

function Labelled(props: Pick<Field<never>, "label" | "hint"> & { children(own: Labelling): ComponentChildren }) {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      {props.children({ id, "aria-describedby": props.hint && `${id}-hint` })}
      {props.hint && <small id={`${id}-hint`}>{props.hint}</small>}
    </div>
  )
}

export interface TextFieldProps extends Field<string> {
  readonly type?: "text" | "password"
  readonly isRequired?: boolean
  /** Spaces at its start and end are not part of the value. Pasted names often have them. */
  readonly isName?: boolean
  /** A regular expression for the whole value. A form with another value is not sent. */
  readonly pattern?: string
  readonly placeholder?: string
  /** Values that the browser offers. */
  readonly suggestions?: readonly string[] | undefined
  /** The attribute `autocomplete`. */
  readonly complete?: "username" | "current-password" | "new-password"
}

export function TextField({ label, hint, value, onChange, suggestions, ...rest }: TextFieldProps) {
  const [typed, setTyped] = useState("")
  const onInput = (text: string) => {
    setTyped(text)
    onChange(rest.isName ? text.trim() : text)
  }
  return (
    <Labelled label={label} hint={hint}>
      {(own) => (
        <>
          <input
            {...own}
            type={(rest.type ?? "text") as "text"}
            value={rest.isName && typed.trim() === value ? typed : value}
            required={rest.isRequired}
            pattern={rest.pattern}
            placeholder={rest.placeholder}
            list={(suggestions && `${own.id}-list`) as undefined}
            autocomplete={rest.complete ?? "off"}
            autocapitalize="off"
            spellcheck={false}
            onInput={(event) => onInput(event.currentTarget.value)}
          />
          {suggestions && (
            <datalist id={`${own.id}-list`}>
              {suggestions.map((each) => (
                <option key={each} value={each} />
              ))}
            </datalist>
          )}
        </>
      )}
    </Labelled>
  )
}

export function TextArea({ label, hint, value, onChange, rows = 6 }: Field<string> & { readonly rows?: number }) {
  return (
    <Labelled label={label} hint={hint}>
      {(own) => (
        <textarea
          {...own}
          rows={rows}
          value={value}
          spellcheck={false}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      )}
    </Labelled>
  )
}

/** An option is a value, or a value and its text. */
export function Select<T extends string>(
  props: Field<T> & { readonly options: readonly (T | readonly [T, string])[] },
) {
  const options = props.options.map((each) => (typeof each === "string" ? [each, each] : each))
  return (
    <Labelled label={props.label} hint={props.hint}>
      {(own) => (
        <select {...own} value={props.value} onChange={(event) => props.onChange(event.currentTarget.value as T)}>
          {options.map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Labelled>
  )
}

export interface ButtonProps {
  readonly type?: "button" | "submit"
  readonly class?: string
  /** A sentence that says why the button is disabled. */
  readonly obstacle: string | undefined
  readonly onClick?: () => void
  readonly children: ComponentChildren
}

/** A button that can be disabled, and then gives its reason. It keeps the focus. */
export function Button({ type = "button", obstacle, onClick, children, ...rest }: ButtonProps) {
  const id = useId()
  const isDisabled = obstacle !== undefined
  const onOwnClick = (event: MouseEvent): void => {
    // The first click may have brought a new preview, which the second one would confirm unseen.
    if (isDisabled || event.detail > 1) event.preventDefault()
    else onClick?.()
  }
  return (
    <div class={type === "submit" ? "row submit" : "row"}>
      <button {...rest} type={type} aria-disabled={isDisabled} aria-describedby={id} onClick={onOwnClick}>
        {children}
      </button>
      <span id={id} class="muted obstacle" aria-live="polite">
        {obstacle}
      </span>
    </div>
  )
}

export function Checkbox({ label, value, onChange }: Omit<Field<boolean>, "hint">) {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} /> {label}
    </label>
  )
}
