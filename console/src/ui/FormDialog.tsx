import { useMutation, useQueryClient } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { refreshPolled } from "../api/query";
import { Button } from "./Button";
import { Dialog, type DialogProps } from "./Dialog";
import { ErrorNotice } from "./Notice";
import { toast } from "./Toasts";

interface Props extends DialogProps {
  submitLabel: string;
  danger?: boolean;
  disabled?: boolean;
  /** Makes the change and returns a message that reports it. After an intermediate step, it returns null. */
  submit: () => Promise<ReactNode>;
}

/** A dialog that makes one change. It closes after success, and shows the error after a failure. */
export function FormDialog({ submitLabel, danger, disabled, submit, children, ...dialog }: Props) {
  const client = useQueryClient();
  const mutation = useMutation({
    mutationFn: submit,
    gcTime: 0,
    onSuccess: (message) => {
      if (message === null) return;
      toast(message);
      dialog.onClose();
      refreshPolled(client);
    },
  });

  return (
    <Dialog {...dialog}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (!mutation.isPending) mutation.mutate();
        }}
      >
        <div className="dialog-body">{children}</div>
        {mutation.error && <ErrorNotice error={mutation.error} />}
        <div className="dialog-actions">
          <Button onClick={dialog.onClose}>Cancel</Button>
          <Button
            type="submit"
            variant={danger ? "danger" : "primary"}
            disabled={disabled}
            busy={mutation.isPending}
            onClick={(event) => {
              // The second click of a double click must not confirm a step that the user has not seen.
              if (event.detail > 1) event.preventDefault();
            }}
          >
            {submitLabel}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
