use std::io::{self, Write, stdout};

use crossterm::{
    cursor::{Hide, MoveTo, Show},
    event::{Event, EventStream, KeyCode, KeyModifiers},
    execute, queue,
    terminal::{
        self, BeginSynchronizedUpdate, Clear, ClearType, EndSynchronizedUpdate, EnterAlternateScreen,
        LeaveAlternateScreen,
    },
};

use crate::failure::Failure;

/// The terminal, as long as this lives; then it is as it was before, whatever ended the program.
pub(super) struct Screen {
    pub(super) inputs: EventStream,
}

/// What somebody wants by a key.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Input {
    End,
    /// Nothing, or another size of the terminal: to be drawn anew.
    Other,
}

impl Screen {
    pub(super) fn open() -> Result<Self, Failure> {
        terminal::enable_raw_mode().map_err(terminal_error)?;
        // From here on its end restores the terminal.
        let screen = Self { inputs: EventStream::new() };
        execute!(stdout(), EnterAlternateScreen, Hide).map_err(terminal_error)?;
        Ok(screen)
    }

    /// Draws the lines that are made for the height of the terminal, each cut at its width.
    pub(super) fn draw(&mut self, lines: impl FnOnce(usize) -> Vec<String>) -> Result<(), Failure> {
        self.try_draw(lines).map_err(terminal_error)
    }

    fn try_draw(&mut self, lines: impl FnOnce(usize) -> Vec<String>) -> io::Result<()> {
        let (width, height) = terminal::size()?;
        // Written all at once, so that nothing flickers.
        let mut bytes = Vec::new();
        queue!(bytes, BeginSynchronizedUpdate, Clear(ClearType::All))?;
        for (line, row) in lines(usize::from(height)).iter().zip(0..height) {
            queue!(bytes, MoveTo(0, row))?;
            bytes.extend(line.chars().take(usize::from(width)).collect::<String>().into_bytes());
        }
        queue!(bytes, EndSynchronizedUpdate)?;
        let mut stdout = stdout().lock();
        stdout.write_all(&bytes)?;
        stdout.flush()
    }
}

fn terminal_error(error: io::Error) -> Failure {
    Failure::failed(format!("cannot use the terminal: {error}"))
}

impl Drop for Screen {
    fn drop(&mut self) {
        // If the terminal is gone, there is nothing to restore.
        let _ = execute!(stdout(), Show, LeaveAlternateScreen);
        let _ = terminal::disable_raw_mode();
    }
}

impl Input {
    pub(super) fn of(event: &Event) -> Self {
        match event {
            Event::Key(key) if key.code == KeyCode::Char('q') => Self::End,
            // In raw mode it is a key and no signal.
            Event::Key(key) if key.code == KeyCode::Char('c') && key.modifiers == KeyModifiers::CONTROL => Self::End,
            _ => Self::Other,
        }
    }
}
