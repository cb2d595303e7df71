"""Logs of other trainers give their own formula's figure, within the stated rounding, and never a counted one.

The logs are written here as the trainers print them, for runs whose true figure is known. Lines that are
called published were printed by real runs.
"""

import gzip
from collections.abc import Iterable
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos.compute.logs import LoggedRun, read_logs
from mythos.errors import InputError
from mythos.units import Instant

RATE = 57_914_449_920
"""Operations per token, about those of a model of 8 billion parameters."""
PER_STEP = 64 * 8192


def clock(hour: int, step: int) -> str:
    return f"{hour:02}:{step // 60 % 60:02}:{step % 60:02}"


def speed(step: int) -> float:
    return 6000 + step * 37.7 % 400


def titan(start: int, last: int, *, hour: int = 1, batch: int = 64, planned: int = 100) -> list[str]:
    def line(step: int, text: str) -> str:
        return f"[titan] 2026-03-01 {clock(hour, step)},441 - root - INFO - {text}"

    lines = [
        line(0, "\x1b[34mModel llama3 8B \x1b[31msize: 8,030,261,248 total parameters\x1b[39m"),
        line(0, f"Trainer is initialized with local batch size 1, global batch size {batch}, gradient accumulation steps 1, sequence length 8192, total steps {planned} (warmup 2)"),
        line(0, f"Training starts at step {start + 1}"),
    ]  # fmt: skip
    for step in range(start + 1, last + 1):
        if step == 1 or step % 10 == 0:
            lines.append(line(step, f"\x1b[31mstep: {step:2}  \x1b[32mloss:  8.02770  \x1b[38;2;180;60;0mgrad_norm:  1.4604  \x1b[36mmemory: 51.21GiB(53.86%)  \x1b[34mtps: {round(speed(step)):,}  \x1b[36mtflops: {RATE * speed(step) / 1e12:,.2f}  \x1b[35mmfu: 35.04%\x1b[39m"))  # fmt: skip
            lines.append(line(step, f"\x1b[33mvalidate step: {step + 500}  \x1b[32mloss:  7.1000  memory:  1.00GiB(1.00%)  tps: 9"))  # fmt: skip
    return [*lines, line(last, "Training completed")] if last == planned else lines


def human(value: float) -> str:
    value, size = float(f"{value:.3g}"), 0
    while value >= 1000:
        value, size = value / 1000, size + 1
    return f"{value:g}{['', 'K', 'M', 'B'][size]}"


def nanotron(start: int, last: int, *, hour: int = 1) -> list[str]:
    def line(step: int, text: str) -> str:
        return f"\x1b[2;3m03/01 {clock(hour, step)} [INFO|DP=0|node1]\x1b[0m: {text}"

    lines = [line(0, f"mbs: 1 | grad_accum: 1 | cp: 1 | sequence_length: 8192 | global_batch_size: 64 | train_steps: 100 | start_iteration_step: {start} | consumed_tokens_total: {start * PER_STEP}")]  # fmt: skip
    for step in range(start + 1, last + 1):
        if step % 10 == 1:
            lines.append(line(step, f"iteration: {step} / 100 | consumed_tokens: {human(step * PER_STEP)} | time_per_iteration_ms: 1.3K | tokens_per_sec: {human(64 * speed(step))} | tokens_per_sec_per_gpu: {human(speed(step))} | global_batch_size: 524K | lm_loss: 2.04 | lr: 0.0001 | model_tflops_per_gpu: {human(RATE * speed(step) / 1e12)} | eta: 1:45:39"))  # fmt: skip
        if step % 50 == 0:
            lines.append(line(step, f"Saving checkpoint at checkpoints/run2/{step}"))
    return lines


def olmo(start: int, last: int, *, hour: int = 1, old: bool = False, lost: int = 0) -> list[str]:
    def line(step: int, text: str) -> str:
        return f"2026-03-01 {clock(hour, step)}.120\tnode1:0\tolmo_core.train.trainer:719\tINFO\t{text}"

    lines = [
        line(0, "Building transformer with 8,030,261,248 total params, 7,504,924,672 non-embedding params")
    ]
    lines += [line(0, f"Will resume training from step {start}, epoch 1")] if start else []
    lines += [line(0, "Callback order:"), line(0, "Training for 100 steps")]
    lines += [line(0, f"Device: NVIDIA H100, Device peak {'FLOPS' if old else 'Flops/s'}: 989500000000000")]
    for step in range(start + 1, last + 1):
        lines.append(line(step, f"[step={step}/100,epoch=1{'' if step % 10 else ',eta=1h2m'}]"))
        if step % 10 == 0:
            lines += [
                f"    throughput/device/MFU={100 * RATE * speed(step) / 989.5e12:.2f}",
                "    throughput/device/MFU (actual avg)=3.82",
                f"    throughput/device/TPS={int(speed(step)):,}",
                "    throughput/device/TPS (actual avg)=195,922",
                *([] if old else [f"    throughput/device/flopsPS={RATE * speed(step) / 1e12:.1f}T"]),
                *([] if old else [f"    throughput/total petaflops={petaflops(step - lost)}"]),
                f"    throughput/total tokens={step * PER_STEP:,}",
            ]
    return lines


def petaflops(steps: int) -> str:
    value = steps * PER_STEP * RATE / 1e15
    return f"{int(value):,}" if value >= 1000 else f"{value:.1f}"


def imported(folder: Path, *logs: Iterable[str], **options: int) -> LoggedRun:
    paths = [folder / f"{number}.out" for number in range(len(logs))]
    for path, lines in zip(paths, logs, strict=True):
        path.write_text("".join(f"{line}\n" for line in lines))
    return read_logs(paths, **options)


def assert_steps(run: LoggedRun, steps: int, executed: int | None = None) -> None:
    assert run.tokens == steps * PER_STEP
    assert run.flop.low <= steps * PER_STEP * RATE <= run.flop.high
    assert run.flop.error < 0.003
    assert run.executed == pytest.approx((executed or steps) * PER_STEP * RATE, rel=0.003)


every_trainer = pytest.mark.parametrize("write", [titan, nanotron, olmo])


@every_trainer
def test_a_whole_run_is_a_formula_and_never_a_count(tmp_path: Path, write) -> None:
    run = imported(tmp_path, write(0, 100))
    assert_steps(run, 100)
    assert (run.complete, run.notes, run.attempts) == (True, (), 1)
    figure = run.figure(Instant(0))
    assert (figure.method, figure.convention) == ("formula", f"{run.trainer}-log")
    assert 0 < float(figure.uncertainty_percent) < 0.3


@every_trainer
@pytest.mark.parametrize("files", ["one", "two", "reversed"])
def test_steps_after_the_checkpoint_of_a_restart_count_once(tmp_path: Path, write, files: str) -> None:
    redone = 71 if write is nanotron else 70
    logs = [write(0, redone), write(50, 100, hour=2)]
    run = imported(tmp_path, *{"one": [logs[0] + logs[1]], "two": logs, "reversed": logs[::-1]}[files])
    assert_steps(run, 100, executed=50 + redone)
    assert (run.complete, run.attempts) == (True, 2)


@every_trainer
def test_ranks_prefixes_and_copies_add_nothing(tmp_path: Path, write) -> None:
    lines = write(0, 100)
    mixed = [f"{prefix}{line}\r" for line in lines for prefix in ("[rank0]:", " 1: [default1]:", "")]
    run = imported(tmp_path, mixed, lines, lines, [f"[rank7]:{line}" for line in lines])
    assert_steps(run, 100)
    assert run.attempts == 1


def test_a_batch_size_that_changes_at_a_restart(tmp_path: Path) -> None:
    assert_steps(imported(tmp_path, titan(0, 50), titan(50, 100, hour=2, batch=128)), 150)


def test_a_rollback_is_followed(tmp_path: Path) -> None:
    logs = titan(0, 60), titan(60, 80, hour=2, batch=128), titan(40, 100, hour=3)
    assert_steps(imported(tmp_path, *logs), 100, executed=100 + 20 + 40)


def test_the_last_steps_need_no_line_of_their_own(tmp_path: Path) -> None:
    run = imported(tmp_path, titan(0, 104, planned=104))
    assert_steps(run, 104)
    assert run.complete


@pytest.mark.parametrize("why", ["Ran out of data; last step was canceled.", "Stopping early after step 90"])
def test_completed_does_not_mean_all_steps_after_an_early_end(tmp_path: Path, why: str) -> None:
    run = imported(tmp_path, [*titan(0, 90), why, "Training completed"])
    assert_steps(run, 90)
    assert not run.complete


def test_a_missing_log_leaves_a_lower_bound_unless_totals_cover_it(tmp_path: Path) -> None:
    run = imported(tmp_path, titan(0, 20), titan(50, 100, hour=3))
    assert_steps(run, 70)
    assert (run.complete, run.notes) == (False, ("no log shows steps 21 to 50: they are left out",))
    for write in (nanotron, olmo):
        run = imported(tmp_path, write(50, 100))
        assert_steps(run, 100)
        assert run.complete


@every_trainer
def test_a_run_that_stops_early_is_complete_only_for_a_named_step(tmp_path: Path, write) -> None:
    assert not imported(tmp_path, write(0, 75)).complete
    run = imported(tmp_path, write(0, 75), step=55)
    assert_steps(run, 55)
    assert run.complete
    with pytest.raises(InputError, match="do not reach this step"):
        imported(tmp_path, write(0, 75), step=76)


@every_trainer
@given(cut=st.integers(1, 700))
def test_a_log_cut_anywhere_is_never_misread(tmp_path: Path, write, cut: int) -> None:
    (tmp_path / "cut").write_text("\n".join(write(0, 100))[:-cut])
    run = read_logs([tmp_path / "cut"])
    assert 70 <= run.steps <= 100
    assert_steps(run, run.steps)
    assert run.complete == (run.steps == 100)


def test_compressed_and_utf16_files(tmp_path: Path) -> None:
    text = "\n".join(titan(0, 100)) + "\n"
    for data in (gzip.compress(text.encode()), text.encode("utf-16")):
        (tmp_path / "log").write_bytes(data)
        assert_steps(read_logs([tmp_path / "log"]), 100)


def test_olmo_core_without_a_whole_total_of_operations(tmp_path: Path) -> None:
    assert_steps(imported(tmp_path, olmo(0, 100, old=True)), 100)
    assert_steps(imported(tmp_path, olmo(0, 50, old=True), olmo(50, 100, hour=2, lost=50)), 100)


def test_published_lines_of_torchtitan(tmp_path: Path) -> None:
    prefix = "[rank0]:[titan] 2025-11-25 19:45:01,441 - root - INFO - "
    lines = [
        "Model llama3 debugmodel size: 6,163,712 total parameters",
        "Trainer is initialized with local batch size 8, global batch size 64, gradient accumulation steps 1, sequence length 2048, total steps 10 (warmup 2)",
        "Training starts at step 1",
        "step:  1  loss:  8.0277  grad_norm:  1.4604  memory:  1.21GiB(0.86%)  tps: 5,756  tflops: 0.41  mfu: 0.04%",
        "step:  2  loss:  7.7082  grad_norm:  1.5585  memory:  1.34GiB(0.96%)  tps: 301,092  tflops: 21.55  mfu: 2.18%",
        "step:  3  loss:  6.9532  grad_norm:  1.9775  memory:  1.34GiB(0.96%)  tps: 359,546  tflops: 25.74  mfu: 2.60%",
    ]
    run = imported(tmp_path, [prefix + line for line in lines])
    rate = 6 * (6_163_712 - 2048 * 256) + 12 * 6 * 256 * 2048  # 6 layers of width 256, 2,048 tokens
    assert run.flop.low <= rate * 3 * 64 * 2048 <= run.flop.high
    assert run.flop.error < 0.0002


def test_the_line_that_torchtitan_begins_with_from_0_4(tmp_path: Path) -> None:
    lines = titan(0, 100)
    lines[1] = (
        f"Trainer is initialized with 8192 tokens per DP rank, {PER_STEP} tokens per train step, gradient accumulation steps 1, maximum context length 8192, total steps 100 (warmup 2)"
    )
    assert_steps(imported(tmp_path, lines), 100)


def test_published_lines_of_nanotron(tmp_path: Path) -> None:
    old = [
        "08/31/2024 14:37:26 [INFO|DP=0|PP=0|TP=0]: [Start training] datetime: 2024-08-31 14:37:26.889276 | mbs: 2 | grad_accum: 1 | global_batch_size: 2 | sequence_length: 256 | train_steps: 15 | start_iteration_step: 0 | consumed_train_samples: 0",
        "08/31/2024 14:37:31 [INFO|DP=0|PP=0|TP=0]: iteration: 1 / 15 | consumed_tokens: 512 | elapsed_time_per_iteration_ms: 4.71K | tokens_per_sec: 109 | tokens_per_sec_per_gpu: 109 | global_batch_size: 2 | lm_loss: 5.32 | lr: 0.00015 | model_tflops_per_gpu: 1.87e-05 | hardware_tflops_per_gpu: 1.87e-05 | grad_norm: 2.96",
        "08/31/2024 14:37:32 [INFO|DP=0|PP=0|TP=0]: iteration: 15 / 15 | consumed_tokens: 7.68K | elapsed_time_per_iteration_ms: 9.41 | tokens_per_sec: 54.4K | tokens_per_sec_per_gpu: 54.4K | global_batch_size: 2 | lm_loss: 5.22 | lr: 1e-05 | model_tflops_per_gpu: 0.00936 | hardware_tflops_per_gpu: 0.00936 | grad_norm: 3.19",
    ]
    run = imported(tmp_path, old)
    forward = 2 * (
        2 * (4 * 16 * 16 + 3 * 16 * 64 + 2 * 256 * 16) + 16 * 256
    )  # its example: 2 layers of width 16
    assert (run.tokens, run.complete) == (7680, True)
    assert run.flop.low <= 3 * forward * 7680 <= run.flop.high
    excerpt = "12/21 01:39:51 [INFO|DP=0|TP=0|node7]: iteration: 211364 / 1500000 | consumed_tokens: 480B | time_per_iteration_ms: 8.79K | tokens_per_sec: 182K | tokens_per_sec_per_gpu: 699 | global_batch_size: 1.6M | grad_norm: 0.112 | lm_loss: 2.04 | lr: 0.0001 | model_tflops_per_gpu: 15.4 | eta: 131 days, 1:45:39"
    run = imported(tmp_path, [excerpt])
    assert (run.tokens, run.complete) == (480 * 10**9, False)
    assert run.flop.middle == pytest.approx(480e9 * 15.4e12 / 699, rel=1e-3)


def test_published_metrics_of_olmo_core(tmp_path: Path) -> None:
    metrics = ["device/TPS=258,163", "device/flopsPS=441.0T", "total flops=89.56P", "total tokens=52,428,800"]
    lines = ["[step=100/100,epoch=1]", *(f"    throughput/{metric}" for metric in metrics)]
    run = imported(tmp_path, lines)
    assert (run.tokens, run.flop.middle) == (52_428_800, 8956 * 10**13)
    by_speed = imported(tmp_path, [line for line in lines if "total flops" not in line])
    assert by_speed.flop.low <= run.flop.middle <= by_speed.flop.high


def test_speeds_that_round_to_nothing_need_the_operations_per_token(tmp_path: Path) -> None:
    lines = [
        *titan(0, 0, planned=1),
        "step:  1  loss:  5.76832  memory:  0.00GiB(0.00%)  tps: 17  tflops: 0.00  mfu: 0.00%",
    ]
    with pytest.raises(InputError, match="operations per token"):
        imported(tmp_path, lines)
    assert_steps(imported(tmp_path, lines, flop_per_token=RATE), 1)


@pytest.mark.parametrize(
    ("logs", "message"),
    [
        ([[]], "not the log of one known trainer"),
        ([["step 1: loss 2.0"]], "not the log of one known trainer"),
        ([titan(0, 100) + olmo(0, 100)], "not the log of one known trainer"),
        ([titan(0, 100), nanotron(0, 100)], "different trainers"),
        ([titan(0, 50), [line.replace("8,030", "1,030") for line in titan(50, 100)]], "different models"),
        ([titan(0, 100)[3:]], "how many tokens a step has"),
        ([titan(0, 0)], "no finished step"),
    ],
)
def test_what_cannot_be_read_is_refused(tmp_path: Path, logs: list[list[str]], message: str) -> None:
    with pytest.raises(InputError, match=message):
        imported(tmp_path, *logs)


def test_of_two_copies_of_a_log_the_longer_counts(tmp_path: Path) -> None:
    run = imported(tmp_path, titan(0, 10), titan(0, 20))

    assert_steps(run, 20)
    assert (run.attempts, run.figure(Instant(0)).parameters) == (1, 8_030_261_248)


def test_every_gap_between_logs_is_bridged_once_and_noted(tmp_path: Path) -> None:
    run = imported(tmp_path, nanotron(10, 11), nanotron(40, 41, hour=2), nanotron(90, 100, hour=3))

    assert (run.tokens, run.complete) == (100 * PER_STEP, True)
    assert [note.partition(":")[0] for note in run.notes] == [
        f"no log shows steps {span}" for span in ("42 to 90", "12 to 40", "1 to 10")
    ]


def test_weights_of_a_step_that_no_log_shows_have_an_incomplete_figure(tmp_path: Path) -> None:
    run = imported(tmp_path, titan(0, 10), titan(90, 100, hour=2), step=50)

    assert (run.tokens, run.complete) == (10 * PER_STEP, False)


def test_a_rate_that_is_applied_to_unlogged_steps_is_noted(tmp_path: Path) -> None:
    run = imported(tmp_path, olmo(98, 100, old=True))

    assert run.notes == ("the steps before 99 are taken to cost the same per token",)


def test_olmo_may_restart_within_a_file_and_end_with_a_checkpoint(tmp_path: Path) -> None:
    lines = [*olmo(0, 10), *olmo(10, 20, hour=2), "Saving checkpoint for step 21 to 'run'"]
    run = imported(tmp_path, lines)

    assert (run.attempts, run.steps) == (2, 21)


def test_a_compressed_log_may_be_cut_short_but_not_damaged(tmp_path: Path) -> None:
    path = tmp_path / "log.gz"
    packed = gzip.compress("\n".join([*titan(0, 10), ""]).encode())

    path.write_bytes(packed[:-8])
    assert_steps(read_logs([path]), 10)

    path.write_bytes(packed[:-8] + bytes(8))
    with pytest.raises(InputError, match="cannot read"):
        read_logs([path])
