import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useDenial } from "../../api/session";
import type { Queue } from "../../api/types";
import { fromTimeInput } from "../../lib/format";
import { DialogButton } from "../../ui/Dialog";
import { Checkbox, TimeField } from "../../ui/fields";
import { FormDialog } from "../../ui/FormDialog";

interface DialogProps {
  topic: string;
  id: string;
  onClose: () => void;
}

export function JobActions({ queue: { topic, permissions }, id }: { queue: Queue; id: string }) {
  const cancelDenial = useDenial(permissions.includes("cancel"), "DELETE permission on this topic");
  const rescheduleDenial = useDenial(permissions.includes("reschedule"), "WRITE and DELETE permissions on this topic");
  return (
    <>
      <DialogButton
        small
        denial={rescheduleDenial}
        dialog={(close) => <RescheduleDialog topic={topic} id={id} onClose={close} />}
      >
        Reschedule
      </DialogButton>
      <DialogButton
        small
        variant="danger-outline"
        denial={cancelDenial}
        dialog={(close) => <CancelDialog topic={topic} id={id} onClose={close} />}
      >
        Cancel job
      </DialogButton>
    </>
  );
}

function RescheduleDialog({ topic, id, onClose }: DialogProps) {
  const [now, setNow] = useState(true);
  const [time, setTime] = useState("");
  const submit = async () => {
    const run_at = now ? undefined : Number(fromTimeInput(time));
    await unwrap(api.POST("/jobs/reschedule", { body: { topic, id, run_at } }));
    return `Rescheduled job ${id}.`;
  };
  return (
    <FormDialog title={`Reschedule job ${id}`} submitLabel="Reschedule" submit={submit} onClose={onClose}>
      <p>At its new run time, the job joins the end of the queue for every group.</p>
      <Checkbox label="Run now" value={now} onChange={setNow} />
      {!now && <TimeField label="Run time" value={time} onChange={setTime} />}
    </FormDialog>
  );
}

function CancelDialog({ topic, id, onClose }: DialogProps) {
  const submit = async () => {
    await unwrap(api.POST("/jobs/cancel", { body: { topic, id } }));
    return `Canceled job ${id}.`;
  };
  return (
    <FormDialog title={`Cancel job ${id}`} submitLabel="Cancel job" danger submit={submit} onClose={onClose}>
      <p>This permanently removes the job for every group.</p>
    </FormDialog>
  );
}
