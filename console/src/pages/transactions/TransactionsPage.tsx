import { useState } from "react";
import { api, unwrap } from "../../api/client";
import { useClusterDenial } from "../../api/session";
import type { Transaction } from "../../api/types";
import { formatDuration, formatTime } from "../../lib/format";
import { Button } from "../../ui/Button";
import { FormDialog } from "../../ui/FormDialog";
import { Name, TopicPartitions } from "../../ui/Name";
import { Page } from "../../ui/Page";
import { PagedTable } from "../../ui/PagedTable";
import { SearchBox } from "../../ui/SearchBox";
import { Empty } from "../../ui/states";

export function TransactionsPage() {
  const denial = useClusterDenial();
  // The dialog keeps the transaction that the user chose, even if a refresh changes or removes its row.
  const [chosen, setChosen] = useState<Transaction>();
  return (
    <Page title="Open transactions" description="A read_committed consumer cannot read past an open transaction.">
      <SearchBox label="Search transactional IDs" />
      <PagedTable
        label="Open transactions"
        load={(query) => unwrap(api.GET("/transactions", { params: { query } }))}
        rowKey={(transaction) => transaction.transactional_id}
        empty={<Empty title="No open transactions" />}
        columns={[
          { header: "Transactional ID", cell: (transaction) => <Name>{transaction.transactional_id}</Name> },
          { header: "Partitions", cell: (transaction) => <TopicPartitions topics={transaction.topics} /> },
          { header: "Started", cell: (transaction) => formatTime(transaction.started_at) },
          { header: "Timeout", kind: "number", cell: (transaction) => formatDuration(transaction.timeout_ms / 1000) },
          { header: "Producer ID", kind: "number", cell: (transaction) => transaction.producer_id },
          { header: "Epoch", kind: "number", cell: (transaction) => transaction.producer_epoch },
          {
            header: "Actions",
            kind: "actions",
            cell: (transaction) => (
              <Button
                small
                variant="danger-outline"
                aria-haspopup="dialog"
                denial={denial}
                onClick={() => setChosen(transaction)}
              >
                Abort
              </Button>
            ),
          },
        ]}
      />
      {chosen && <AbortDialog transaction={chosen} onClose={() => setChosen(undefined)} />}
    </Page>
  );
}

function AbortDialog({ transaction, onClose }: { transaction: Transaction; onClose: () => void }) {
  const { transactional_id, producer_id, producer_epoch } = transaction;
  const submit = async () => {
    await unwrap(api.POST("/transactions/abort", { body: { transactional_id, producer_id, producer_epoch } }));
    return "Aborted the transaction.";
  };
  return (
    <FormDialog title="Abort transaction" submitLabel="Abort transaction" danger submit={submit} onClose={onClose}>
      <p>
        This discards the uncommitted records and offsets of <Name>{transactional_id}</Name> and fences its producer.
        The application must initialize the producer again.
      </p>
    </FormDialog>
  );
}
