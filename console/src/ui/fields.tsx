import { useId, type ComponentProps, type ReactNode } from "react";
import { visible } from "../lib/text";

interface FieldProps<T> {
  label: string;
  hint?: ReactNode;
  value: T;
  onChange: (value: T) => void;
}

type NativeProps<Tag extends "input" | "textarea" | "select"> = Omit<ComponentProps<Tag>, "value" | "onChange">;

/** Names and payloads must be entered exactly as typed. */
const VERBATIM = { autoComplete: "off", autoCapitalize: "off", spellCheck: false };

interface LayoutProps {
  label: string;
  hint?: ReactNode;
  children: (control: { id: string; "aria-describedby"?: string }) => ReactNode;
}

function Field({ label, hint, children }: LayoutProps) {
  const id = useId();
  const hintId = hint ? `${id}-hint` : undefined;
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      {children({ id, "aria-describedby": hintId })}
      {hint && (
        <div id={hintId} className="hint">
          {hint}
        </div>
      )}
    </div>
  );
}

export function TextField({ label, hint, onChange, ...props }: FieldProps<string> & NativeProps<"input">) {
  return (
    <Field label={label} hint={hint}>
      {(control) => <input {...VERBATIM} {...control} {...props} onChange={(event) => onChange(event.target.value)} />}
    </Field>
  );
}

export function TextArea({ label, hint, onChange, ...props }: FieldProps<string> & NativeProps<"textarea">) {
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <textarea {...VERBATIM} {...control} {...props} onChange={(event) => onChange(event.target.value)} />
      )}
    </Field>
  );
}

/** A text input, because a number input rounds values above 2^53. */
export function OffsetField({ signed, ...props }: FieldProps<string> & { signed?: boolean }) {
  return <TextField required pattern={signed ? "-?[0-9]{1,19}" : "[0-9]{1,19}"} title="A whole number" {...props} />;
}

export function TimeField(props: FieldProps<string>) {
  return <TextField required type="datetime-local" step={1} min="1970-01-01T00:00" max="9999-01-01T00:00" {...props} />;
}

interface SelectProps<T> extends FieldProps<T> {
  /** Values, or pairs of a value and its label. */
  options: readonly (T | readonly [T, string])[];
}

export function Select<T extends string>({ label, hint, value, options, onChange }: SelectProps<T>) {
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <select {...control} value={value} onChange={(event) => onChange(event.target.value as T)}>
          {options.map((option) => {
            const [optionValue, text] = typeof option === "string" ? [option, visible(option)] : option;
            return (
              <option key={optionValue} value={optionValue}>
                {text}
              </option>
            );
          })}
        </select>
      )}
    </Field>
  );
}

/** Selects a partition number, or "" for the choice that `unset` names. */
export function PartitionSelect(props: Omit<FieldProps<string>, "label"> & { partitions: number[]; unset: string }) {
  const options = [["", props.unset] as const, ...props.partitions.map(String)];
  return <Select label="Partition" value={props.value} onChange={props.onChange} options={options} />;
}

export function Checkbox({ label, value, onChange }: FieldProps<boolean>) {
  return (
    <label className="checkbox">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.target.checked)} />
      {label}
    </label>
  );
}
