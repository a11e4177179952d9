@echo off
rem Ends all brokers on this machine that kafka-server-start.bat has started. As with Kafka, this is no clean stop.
powershell -NoProfile -Command "$found = Get-CimInstance Win32_Process | Where-Object { $_.Name -eq 'node.exe' -and $_.CommandLine -like '*ottla.js* kafka server-start *' }; if (-not $found) { 'No kafka server to stop'; exit 1 }; Stop-Process -Id $found.ProcessId"
