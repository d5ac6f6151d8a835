"""The console summary of `make bench`: each result next to its performance target."""

import loads
from load import RESIDENT_LIMIT_MB, Found, Row, short
from report_tables import MISSING, Results, table


def verdict(row: Row) -> str:
    if row.limit is None:
        return MISSING
    return "yes" if row.reached else "NO"


def target_table(results: Results) -> str:
    measured = [load for load in loads.ALL if load.name in results]
    rows = [row for load in measured for row in load.rows(Found(results[load.name]["lanes"]))]
    if peaks := [(results[load.name]["resident_mb"], load.name) for load in measured if "resident_mb" in results[load.name]]:
        peak, name = max(peaks)
        rows.append(Row(load="peak memory of all loads", figure=f"< {RESIDENT_LIMIT_MB} MB resident", value=peak, unit="MB",
                        limit=RESIDENT_LIMIT_MB, at_least=False, behind=f"in {name}, sampled every second"))
    # A row has no value if `--without kafka` skipped its lane.
    cells = [[row.load, row.figure, f"{short(row.value)} {row.unit}", row.behind, row.peers, verdict(row)]
             for row in rows if row.value is not None]
    return table(["Load", "Target", "Measured", "Details", "Peers (gateway's ratio)", "Target met"], cells, align="---")
