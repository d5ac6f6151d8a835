//! Tables with the column widths of Kafka's tool.

use crate::output::join;

#[derive(Clone, Copy)]
pub(crate) enum Column {
    /// A title and a width that longer cells overflow.
    Fixed(&'static str, usize),
    /// A title and a minimum width that grows to the longest cell.
    Fitted(&'static str, usize),
    Hidden,
}

impl Column {
    pub(crate) fn when(self, is_shown: bool) -> Column {
        if is_shown { self } else { Column::Hidden }
    }
}

pub(crate) fn format<const N: usize>(columns: [Column; N], rows: &[[String; N]]) -> String {
    let mut lines = vec![Vec::new(); rows.len() + 1];
    for (index, column) in columns.into_iter().enumerate() {
        let cells = rows.iter().map(|row| row[index].as_str());
        let (title, width) = match column {
            Column::Fixed(title, width) => (title, width),
            Column::Fitted(title, min) => (title, cells.clone().map(|cell| cell.chars().count()).fold(min, usize::max)),
            Column::Hidden => continue,
        };
        for (line, cell) in lines.iter_mut().zip([title].into_iter().chain(cells)) {
            line.push(format!("{cell}{}", " ".repeat(width.saturating_sub(cell.chars().count()))));
        }
    }
    join(lines.iter().map(|cells| cells.join(" ")), "\n")
}

/// A cell whose value may be missing.
pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).filter(|text| !text.is_empty()).unwrap_or_else(|| "-".to_owned())
}
